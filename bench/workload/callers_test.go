package workload

import (
	"io"
	"strings"
	"testing"
	"time"
)

func TestALostWitnessCountsOnce(t *testing.T) {
	p := &programBench{input: io.Discard, output: strings.NewReader("9 1.5 2 false\n9 1.5 0 True\n9 1.5 1 true\n")}
	for _, lost := range []int{2, 3, 4} {
		cycles, seconds, err := p.call(1, 1, time.Second)
		if err != nil || cycles != 9 || seconds != 1.5 || p.lost != lost {
			t.Errorf("%v cycles in %v s, %d lost, want %d; error: %v", cycles, seconds, p.lost, lost, err)
		}
	}
	if _, _, err := p.call(1, 1, time.Second); err == nil {
		t.Error("no error after the program has exited")
	}
}
