package workload

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"
)

// countEntries runs a program that reads b.fifo while it holds a lock. It returns how many log
// entries were committed before the program opened the FIFO, and how many in all.
func (b jobBench) countEntries(ctx context.Context, line []string) (before, total uint64, err error) {
	leader, err := b.Service.Leader(ctx)
	if err != nil {
		return 0, 0, err
	}
	first, err := b.idleIndex(ctx, leader)
	if err != nil {
		return 0, 0, err
	}
	var started uint64
	err = each(ctx, 2, 2, func(ctx context.Context, i int) error {
		if i == 0 {
			_, err := b.run(ctx, line)
			return err
		}
		fifo, err := awaitReader(ctx, b.fifo())
		if err != nil {
			return err
		}
		started, err = b.service.CommitIndex(ctx, leader)
		return errors.Join(err, fifo.Close())
	})
	if err != nil {
		return 0, 0, err
	}
	last, err := b.idleIndex(ctx, leader)
	return started - first, last - first, err
}

// idleIndex waits until a node commits nothing for a while, and returns its commit index. The count
// of a job thus includes the entries for which the job does not wait.
func (b jobBench) idleIndex(ctx context.Context, node int) (uint64, error) {
	var last uint64
	for end := time.Now().Add(programTimeout); time.Now().Before(end); {
		index, err := b.service.CommitIndex(ctx, node)
		if err != nil || index == last {
			return index, err
		}
		last = index
		if err := sleep(ctx, idleTime+2*b.service.FsyncDelay()); err != nil {
			return 0, err
		}
	}
	return 0, errors.New("the log grows although no client is active")
}

// awaitReader opens a FIFO for writing as soon as another process opens it for reading.
func awaitReader(ctx context.Context, path string) (*os.File, error) {
	for end := time.Now().Add(programTimeout); time.Now().Before(end); {
		fifo, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		if !errors.Is(err, syscall.ENXIO) {
			return fifo, err
		}
		if err := sleep(ctx, time.Millisecond); err != nil {
			return nil, err
		}
	}
	return nil, errors.New("the job has not started its work")
}
