package main

import (
	"context"
	"errors"
	"net"
	"sync"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"lockd/bench/peers/floor"
	"lockd/client"
)

// lockdLibrary shares one client among all callers.
type lockdLibrary struct {
	client  *client.Client
	witness *client.Guard
}

func openLockd(ctx context.Context, addrs []string) library {
	c := must(client.New(client.Config{Addrs: addrs, TTL: ttl}))
	return &lockdLibrary{c, must(c.Lock(ctx, "witness"))}
}

func (l *lockdLibrary) caller(context.Context, int, bool) cycle {
	return func(ctx context.Context, name string) error {
		err := must(l.client.Lock(ctx, name)).Release(ctx)
		if errors.Is(err, client.ErrLost) {
			return errLost
		}
		return err
	}
}

func (l *lockdLibrary) witnessLost() bool { return l.witness.Err() != nil }

// etcdLibrary shares one client and one session among all callers.
type etcdLibrary struct{ session *concurrency.Session }

func openEtcd(ctx context.Context, addrs []string) library {
	c := must(etcd.New(etcd.Config{Endpoints: addrs}))
	session := must(concurrency.NewSession(c, concurrency.WithTTL(int(ttl.Seconds()))))
	must(0, concurrency.NewMutex(session, "witness").Lock(ctx))
	return &etcdLibrary{session}
}

func (l *etcdLibrary) caller(_ context.Context, _ int, contended bool) cycle {
	session := l.session
	if contended { // mutexes of one session do not exclude each other
		session = must(concurrency.NewSession(session.Client()))
	}
	return func(ctx context.Context, name string) error {
		mutex := concurrency.NewMutex(session, name)
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		return mutex.Unlock(ctx)
	}
}

func (l *etcdLibrary) witnessLost() bool { return l.session.Ctx().Err() != nil }

// floorLibrary sends two commands for a cycle. Its callers take turns, so it is for one.
type floorLibrary struct {
	mu   sync.Mutex
	conn net.Conn
}

func openFloor(_ context.Context, addrs []string) library {
	return &floorLibrary{conn: must(net.Dial("tcp", addrs[0]))}
}

func (l *floorLibrary) caller(context.Context, int, bool) cycle {
	command := make([]byte, floor.CommandBytes)
	return func(context.Context, string) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		return errors.Join(floor.Send(l.conn, command), floor.Send(l.conn, command))
	}
}

func (l *floorLibrary) witnessLost() bool { return false }
