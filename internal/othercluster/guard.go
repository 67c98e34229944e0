package othercluster

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/internal/atomicfile"
	"lockd/internal/chans"
	"lockd/internal/clusterid"
)

const (
	// maxCallers limits the callers that a Guard remembers.
	maxCallers = 8
	// checkEvery is how often Run looks for the thaw, and repeats a failed write.
	checkEvery = time.Second
)

// Config describes the node of a Guard. Its functions are called from any goroutine.
type Config struct {
	// File stores what the Guard remembers.
	File      string
	ClusterID string
	// IsFromBackup is set if this node has founded its cluster from a backup.
	IsFromBackup bool
	// HasAppliedThaw reports whether the node's table shows the thaw.
	HasAppliedThaw func() bool
	// IsAlone reports whether the node is the only member.
	IsAlone func() bool
}

// A record is the content of Config.File. It is replaced, and never changed.
type record struct {
	Cluster string   `json:"cluster"`
	Thawed  bool     `json:"thawed,omitempty"`
	Callers []string `json:"callers,omitempty"`
}

// A Guard judges the calls to one node. It is safe for concurrent use, and only Run waits for the disk.
type Guard struct {
	config Config
	// mu is held to replace record. Each client request reads that, and takes no lock.
	mu      sync.Mutex
	record  atomic.Pointer[record]
	changed chan struct{}
}

// Open returns a Guard that remembers what is in config.File. An unreadable file counts as a caller.
func Open(config Config) *Guard {
	g := &Guard{config: config, changed: make(chan struct{}, 1)}
	g.record.Store(load(config.File, config.ClusterID))
	return g
}

func load(file, cluster string) *record {
	if !clusterid.IsRestored(cluster) {
		return &record{Cluster: cluster, Thawed: true}
	}
	stored := new(record)
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, stored)
	}
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return &record{Cluster: cluster, Callers: []string{"an unknown node (the list of callers was unreadable)"}}
	case stored.Cluster == cluster:
		return stored
	case clusterid.Supersedes(cluster, stored.Cluster): // a second recovery does not undo the first mistake
		return &record{Cluster: cluster, Callers: stored.Callers}
	}
	return &record{Cluster: cluster}
}

// current returns the record, after it has looked for the thaw.
func (g *Guard) current() *record {
	if r := g.record.Load(); r.Thawed || !g.config.HasAppliedThaw() {
		return r
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.replace(&record{Cluster: g.config.ClusterID, Thawed: true})
	return g.record.Load()
}

func (g *Guard) replace(r *record) {
	g.record.Store(r)
	chans.TrySend(g.changed, struct{}{})
}

// Judge returns the verdict on a call. isNews reports that Callers has grown, so the other members should be told.
func (g *Guard) Judge(call Call) (verdict Verdict, isNews bool) {
	r := g.current()
	verdict = decide(call, state{
		isRestored: clusterid.IsRestored(r.Cluster), isFromBackup: g.config.IsFromBackup, isThawed: r.Thawed,
		isAlone: g.config.IsAlone(), remembersCaller: len(r.Callers) > 0,
	})
	if verdict == Remember {
		isNews = g.Learn([]string{call.From})
	}
	return verdict, isNews
}

// Learn remembers callers, such as those of another member, unless the cluster is thawed. isNews is as in Judge.
func (g *Guard) Learn(callers []string) (isNews bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.record.Load()
	all := slices.Concat(r.Callers, callers)
	slices.Sort(all)
	all = slices.Compact(all)
	all = all[:min(len(all), maxCallers)]
	if r.Thawed || len(all) <= len(r.Callers) {
		return false
	}
	g.replace(&record{Cluster: r.Cluster, Callers: all})
	return true
}

// Callers returns the remembered callers, and none after the thaw. The result must not be changed.
func (g *Guard) Callers() []string { return g.current().Callers }

// Run writes each change to the file, until the thaw is stored or ctx is done. It passes the error of a failed
// write to failed, and tries again.
func (g *Guard) Run(ctx context.Context, failed func(error)) {
	for saved := load(g.config.File, g.config.ClusterID); !saved.Thawed; {
		select {
		case <-g.changed:
		case <-time.After(checkEvery):
		case <-ctx.Done():
		}
		isLast := ctx.Err() != nil
		if r := g.current(); r.Thawed || !slices.Equal(r.Callers, saved.Callers) {
			if err := r.write(g.config.File); err != nil {
				failed(err)
			} else {
				saved = r
			}
		}
		if isLast {
			return
		}
	}
}

func (r *record) write(file string) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return atomicfile.Replace(file, text)
}
