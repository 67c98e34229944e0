package jobs

import (
	"context"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

const (
	// parallelScenes is how many scenes play at the same time. They mostly wait.
	parallelScenes = 6
	// shortTime is how long the short form begins new scenes.
	shortTime = 40 * time.Second
	// killInterval outlasts a short lease, which each change of leader begins anew.
	killInterval = 9 * time.Second
)

var seed = flag.Uint64("seed", 1, "decides the order of the scenes, the waiting jobs, the users and the nodes to kill")

var binaries real.Binaries

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "work" {
		work(os.Args[1], os.Args[2], os.Args[3])
		return
	}
	real.KeepDataInMemory()
	os.Exit(real.BuildAndRun(m, &binaries, false))
}

func TestTwoJobsNeverWorkAtOnce(t *testing.T) {
	s := newSite(t)
	random := rand.New(rand.NewPCG(*seed, 0))
	order := random.Perm(len(shapes) * len(faults))
	playing, over := context.WithCancel(context.Background())
	defer func() { <-playing.Done() }()
	go func() {
		defer over()
		s.playAll(t, order)
	}()
	for real.Pause(playing, killInterval/3); playing.Err() == nil; real.Pause(playing, killInterval) {
		n := pick(random, []*real.Node{s.cluster.Leader(), pick(random, s.cluster.Nodes)})
		n.Kill()
		real.Pause(playing, time.Second)
		n.Start()
		s.cluster.AwaitReady(n)
	}
	// No lock stays, not even that of a nested run.
	last := s.newScene(t, len(order))
	last.awaitWorkers(last.start("last", brief, "--tree jobs -- $WORK"), 1)
}

func (s *site) playAll(t *testing.T, order []int) {
	began := time.Now()
	slots := make(chan struct{}, parallelScenes)
	var scenes sync.WaitGroup
	for _, number := range order {
		slots <- struct{}{}
		if !real.Long() && time.Since(began) > shortTime {
			break
		}
		shape, fault := shapes[number/len(faults)], faults[number%len(faults)]
		scenes.Go(func() {
			defer func() { <-slots }()
			t.Run(shape.name+"/"+fault.name, func(t *testing.T) { s.newScene(t, number).play(shape, fault) })
		})
	}
	scenes.Wait()
}

func TestARemoteJobStopsWhenItsCallerGoesAway(t *testing.T) {
	site := newSite(t)
	const withParent = `lockctl run --with-parent --addr $NODES --credentials $LOCKD_CREDENTIALS $INNER -- $WORK`
	site.env = append(site.env, "NODES="+site.cluster.URLs())
	number := 0
	for connection, ssh := range map[string]string{"own": "ssh", "terminal": "ssh -tt", "shared": "ssh -S $MASTER"} {
		for name, command := range map[string]string{
			"fence": fenced, "fence-in-shell": fenced + ` "; true"`, "run": withParent, "run-in-shell": withParent + ` "; true"`,
		} {
			number++
			own := number
			t.Run(connection+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := site.newScene(t, own)
				j := s.start("first", patient, "$INNER/caller -- sh -c 'exec "+ssh+" web1 "+command+"'")
				s.awaitWorkers(j, 1)
				j.signalGroup(syscall.SIGKILL)
				real.Await(t, patience, "the worker cleans up", func() bool { return s.traces()[j.name].done == 1 })
				for _, v := range violations(s.traces()) {
					t.Error(v)
				}
			})
		}
	}
}
