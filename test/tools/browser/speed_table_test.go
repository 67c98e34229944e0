package browser

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"lockd/api"
	"lockd/test/real"
)

// A site is one build with a filled table.
type site struct {
	*cluster
	name     string
	binaries real.Binaries
	// variables are those of testdata/features.txt. $id, $token and $request come from the last output that had one, and
	// $new is a new name in each run of a paragraph.
	variables map[string]string
	tab       *tab
}

const sweptTree = "europe-west-4/kubernetes-production"

// sweptNames returns long names with a long common prefix, in no order.
func sweptNames(count int, seed uint64) (names []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	teams := strings.Fields("payments search checkout identity logistics platform")
	for i := range count {
		team := teams[random.IntN(len(teams))]
		names = append(names, fmt.Sprintf("%s/team-%s/service-%x-v%d/replica-%d",
			sweptTree, team, random.IntN(1+count/20), random.IntN(30), i))
	}
	return names
}

// newSite holds that many references. It has half as many keys and devices, and fewer of everything else.
func newSite(t *testing.T, name string, programs real.Binaries, size int, seed uint64) *site {
	s := &site{cluster: &cluster{Cluster: real.NewClosed(t, programs, 3), t: t}, name: name, binaries: programs}
	s.StartAll()
	s.post("/v1/access/close", "{}")
	names, dir := sweptNames(size, seed), t.TempDir()
	s.variables = map[string]string{
		"tree": sweptTree, "held": names[1], "key": strings.ReplaceAll(names[0], "/", "."), "device": "lab/device-0",
		"dir": dir, "socket": s.Leader().Socket(),
	}
	const workers = 32
	var filling sync.WaitGroup
	for worker := range workers {
		filling.Go(func() {
			for i := worker; i < size && !t.Failed(); i += workers {
				s.fill(i, names[i])
			}
		})
	}
	filling.Wait()
	inventory := "name,os,serial\n"
	for i := 0; i < size; i += 2 {
		inventory += fmt.Sprintf("device-%d,%s,SN%06d\n", i, systemOf(i), i)
	}
	if err := os.WriteFile(filepath.Join(dir, "lab.csv"), []byte(inventory), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

func systemOf(device int) string { return []string{"android", "ios", "linux"}[device%3] }

// fill adds the ith name, and its share of the rest.
func (s *site) fill(i int, ref string) {
	acquire := func(ref, run string) {
		s.post("/v1/locks/acquire", `{"ref":%q,"run_id":"%s-%d","ttl":"2h","reason":"build %[3]d"}`, ref, run, i)
	}
	if i%4 == 0 {
		acquire(ref, "former")
		s.post("/v1/locks/release", `{"ref":%q,"run_id":"former-%d","failure":"it exited with 3"}`, ref, i)
	}
	acquire(ref, "holder")
	if i%2 == 0 {
		s.post("/v1/keys/acquire", `{"key":%q,"run_id":"keys-%d","persistent":true}`, strings.ReplaceAll(ref, "/", "."), i)
		s.post("/v1/resources/set", `{"ref":"lab/device-%d","labels":{"os":%q,"serial":"SN%06[1]d"}}`, i, systemOf(i))
	}
	if i%10 == 1 {
		s.post("/v1/locks/acquire", `{"ref":%q,"run_id":"waiter-%d","session":%q,"wait":"2h","poll":"0s"}`,
			ref, i, s.session("deploy on build7", "2h"))
		s.post("/v1/resources/set", `{"ref":"jobs/nightly-%d","expect":"26h"}`, i)
	}
	if i%50 == 2 {
		s.post("/v1/freezes/set", `{"ref":"staging/cluster-%d","reason":"a migration"}`, i)
		var lost struct {
			Locks []struct {
				Token uint64 `json:"token"`
			} `json:"locks"`
		}
		granted := s.post("/v1/locks/acquire", `{"ref":"%s/lost","run_id":"lost-%d","persistent":true}`, ref, i)
		if api.Unmarshal(granted, &lost) == nil && len(lost.Locks) > 0 { // or post has failed the test
			s.post("/v1/locks/break", `{"ref":"%s/lost","token":%d,"reason":"its host is gone"}`, ref, lost.Locks[0].Token)
		}
	}
}
