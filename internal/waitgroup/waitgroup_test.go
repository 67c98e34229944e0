package waitgroup

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitReturnsWhenTheLastCallIsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group
		for i := range 3 {
			if !g.Add() {
				t.Fatal("an open group refused a call")
			}
			time.AfterFunc(time.Duration(i+1)*time.Second, g.Done)
		}
		began := time.Now()
		if err := g.Wait(t.Context()); err != nil || time.Since(began) != 3*time.Second {
			t.Errorf("Wait returned %v after %v, want nil after 3s", err, time.Since(began))
		}
	})
}

func TestClosedGroupRefusesCalls(t *testing.T) {
	var g Group
	g.Close()
	g.Close()
	if g.Add() {
		t.Error("a closed group took a call")
	}
	if err := g.Wait(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestWaitGivesUpWithItsContext(t *testing.T) {
	var g Group
	g.Add()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := g.Wait(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Wait returned %v", err)
	}
	g.Done()
	if err := g.Wait(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAnIdleGroupReportsNoTimeout(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 { // a select chooses at random
		if err := new(Group).Wait(ctx); err != nil {
			t.Fatal(err)
		}
	}
}
