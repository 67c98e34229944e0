package floor

import (
	"io"
	"net"
	"os"
	"syscall"
)

const (
	// CommandBytes is the size of a command, of its response and of its entry in the log.
	CommandBytes = 256
	// logBytes are written in advance, so that a sync stores no metadata. The log then goes round in them.
	logBytes = 16 << 20
)

// Serve appends the commands that arrive at address to file, and passes them to the followers. It serves one connection
// at a time, and returns only after an error.
func Serve(address, file string, followers []string) error {
	log, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY|syscall.O_DSYNC, 0o600)
	if err != nil {
		return err
	}
	if _, err := log.Write(make([]byte, logBytes)); err != nil {
		return err
	}
	offset := int64(0)
	copies := []func([]byte) error{func(command []byte) error {
		offset = (offset + CommandBytes) % logBytes
		_, err := log.WriteAt(command, offset)
		return err
	}}
	for _, follower := range followers {
		conn, err := net.Dial("tcp", follower)
		if err != nil {
			return err
		}
		copies = append(copies, func(command []byte) error { return Send(conn, command) })
	}
	store := toMajority(copies)
	listener, err := net.Listen("tcp", address)
	for err == nil {
		var conn net.Conn
		if conn, err = listener.Accept(); err == nil {
			err = serve(conn, store)
		}
	}
	return err
}

// serve returns nil when the caller has left.
func serve(conn net.Conn, store func([]byte) error) error {
	defer conn.Close()
	for {
		command := make([]byte, CommandBytes)
		if _, err := io.ReadFull(conn, command); err != nil {
			return nil
		}
		if err := store(command); err != nil {
			return err
		}
		if _, err := conn.Write(command); err != nil {
			return nil
		}
	}
}

// toMajority returns a function that gives a command to all copies, and waits for most of them. A copy may fall behind
// by one command.
func toMajority(copies []func([]byte) error) func([]byte) error {
	if len(copies) == 1 {
		return copies[0]
	}
	type job struct {
		command []byte
		done    chan<- error
	}
	var queues []chan job
	for _, store := range copies {
		queue := make(chan job, 1)
		queues = append(queues, queue)
		go func() {
			for next := range queue {
				next.done <- store(next.command)
			}
		}()
	}
	return func(command []byte) error {
		done := make(chan error, len(queues))
		for _, queue := range queues {
			queue <- job{command, done}
		}
		for range len(queues)/2 + 1 {
			if err := <-done; err != nil {
				return err
			}
		}
		return nil
	}
}

// Send sends a command and waits for its response.
func Send(conn net.Conn, command []byte) error {
	if _, err := conn.Write(command); err != nil {
		return err
	}
	_, err := io.ReadFull(conn, make([]byte, CommandBytes))
	return err
}
