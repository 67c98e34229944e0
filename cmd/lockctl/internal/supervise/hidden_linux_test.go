//go:build !noproc

package supervise

import (
	"slices"
	"testing"
)

func TestScanFindsNearbyChildrenWithoutTryingAllPIDs(t *testing.T) {
	for name, c := range map[string]struct {
		command  int
		children []int
	}{
		"low pids":               {6000, []int{6001, 6495}},
		"high pids":              {4_000_000, []int{4_000_001, 4_020_000}},
		"wrapped around":         {pidLimit - 1, []int{301, pidLimit}},
		"wrapped at a low limit": {32_000, []int{301, 31_999, 32_001}},
		"the command is unknown": {0, []int{6495}},
	} {
		var found []int
		tries := 0
		scanPIDs(c.command, pidLimit, func(pid int) bool {
			tries++
			if !slices.Contains(c.children, pid) {
				return false
			}
			found = append(found, pid)
			return true
		})
		slices.Sort(found)
		if !slices.Equal(found, c.children) || tries > pidLimit/32 {
			t.Errorf("%s: found %v of %v in %d tries", name, found, c.children, tries)
		}
	}
}

func TestScanWithoutAMatchTriesEachPIDOnce(t *testing.T) {
	for command := range 6 {
		var tried []int
		scanPIDs(command, 5, func(pid int) bool {
			tried = append(tried, pid)
			return false
		})
		slices.Sort(tried)
		if !slices.Equal(tried, []int{1, 2, 3, 4, 5}) {
			t.Errorf("from %d: tried %v", command, tried)
		}
	}
}

func TestNoPIDIsTriedAfterTheLastChildHasExited(t *testing.T) {
	reap(func(childStatus) {})
	h := hiddenProcesses{candidates: make(map[int]bool)}
	h.searchForChild()
	if len(h.candidates) > 0 {
		t.Errorf("the search has visited %d processes", len(h.candidates))
	}
}
