package metrics

import (
	"math"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockd/cluster"
	"lockd/gate"
)

// scanPauses is how many times as long as it took a scan of the lock table stays in use.
const scanPauses = 100

// Gauges is a prometheus.Collector for the present state of a node. All fields but
// Obstacles, Tasks and Outsiders are required.
type Gauges struct {
	Node    *cluster.Node
	Version string
	Clock   func() time.Time
	// CertificateExpiry returns zero if the client port has no certificate that can expire.
	CertificateExpiry func() time.Time
	// Obstacles counts what would fail a new connection.
	Obstacles func() int
	// Tasks reports for each task of the node, by name, whether it fails.
	Tasks func() map[string]bool
	// Outsiders counts the members of another cluster that call the node.
	Outsiders func() int

	mu       sync.Mutex
	extremes gate.Extremes
	groups   map[string]gate.UseCounts
	nextScan time.Time
}

// Describe describes nothing, because only the leader has some of the metrics.
func (*Gauges) Describe(chan<- *prometheus.Desc) {}

// collection receives metrics.
type collection chan<- prometheus.Metric

func (to collection) gauge(name string, value float64, help string) {
	to.labelled(name, nil, value, help)
}

func (to collection) labelled(name string, labels prometheus.Labels, value float64, help string) {
	to <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, labels), prometheus.GaugeValue, value)
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}

// timestamp returns Unix time in seconds, or otherwise for the zero time.
func timestamp(at time.Time, otherwise float64) float64 {
	if at.IsZero() {
		return otherwise
	}
	return float64(at.Unix())
}

func (g *Gauges) nextTokenExpiry(now gate.Wall) float64 {
	for _, e := range g.Node.Users().Expiries(now) {
		if e.IsInUse {
			return float64(e.At / 1000)
		}
	}
	return math.Inf(1)
}

// Collect implements prometheus.Collector.
func (g *Gauges) Collect(to chan<- prometheus.Metric) {
	health := g.Node.Health()
	g.collectTable(to)
	g.collectCluster(to, &health)
	g.collectNode(to, &health)
}

func (g *Gauges) collectTable(to collection) {
	view, index, _, known := g.Node.Stale()
	to.gauge("lockd_table_index", float64(index), "The last log entry that this node has applied.")
	to.gauge("lockd_level", float64(g.Node.Level()), "The level of behaviour that the log has reached.")
	to.gauge("lockd_max_level", float64(gate.MaxLevel),
		"The highest level that this build supports. Worry if it stays above lockd_level: finish the upgrade.")
	to.gauge("lockd_caught_up", oneIf(known), "1 once this node has caught up since it started. Until then it leaves "+
		"out the figures of the lock table, of backups and lockd_frozen. Worry if it stays 0.")
	if !known {
		return
	}
	size := view.Size()
	extremes, groups := g.scan(view)
	now := gate.Wall(g.Node.Now().UnixMilli())
	collectResources(to, countResources(view, groups, now), now)
	to.gauge("lockd_token_expiry_timestamp_seconds", g.nextTokenExpiry(now),
		"When the next API token that is in use expires, or +Inf. An expiry counts for one more day. "+
			"Worry a week before.")
	age := func(at gate.Wall) float64 { return ageSeconds(at, now) }
	to.gauge("lockd_table_highest_token", float64(view.Counters().Token), "The highest token granted.")
	to.gauge("lockd_backup_timestamp_seconds", float64(view.Counters().BackupAt/1000), "When the last backup was saved, or 0. Worry if it is older than you can afford to lose.")
	to.gauge("lockd_frozen", oneIf(view.Counters().IsFrozen()), "1 while the cluster is restored and not yet thawed, "+
		"until grants begin. Worry if no one is about to run lockctl thaw.")
	to.gauge("lockd_table_holds", float64(size.Holds), "Holds, lock delays included. Worry if it grows steadily: a client does not release.")
	to.gauge("lockd_table_persistent_holds", float64(extremes.Persistent), "Holds without a session. Worry if you expect none: they stay when their owner dies.")
	to.gauge("lockd_table_oldest_hold_seconds", age(extremes.OldestHold), "The age of the oldest hold. Worry if it is above that of your longest job.")
	to.gauge("lockd_table_freezes", float64(extremes.Freezes), "Freezes in effect. lockctl freezes lists them.")
	to.gauge("lockd_table_oldest_freeze_seconds", age(extremes.OldestFreeze),
		"The age of the oldest freeze. Worry if it is above your longest planned stop: it may be forgotten.")
	to.gauge("lockd_table_requests", float64(size.Requests), "Waiting requests.")
	to.gauge("lockd_table_longest_queue", float64(extremes.LongestQueue), "The most requests that wait at one name. Worry if it nears 1000, the limit for one client.")
	to.gauge("lockd_table_oldest_request_seconds", age(extremes.OldestRequest),
		"The longest current wait, or +Inf if a wrong clock has dated it in the future. "+
			"Worry if it is above an hour: a holder may be stuck.")
	to.gauge("lockd_table_sessions", float64(size.Sessions), "Live sessions. Worry if it grows steadily: a client leaks them.")
	to.gauge("lockd_table_answers", float64(size.Replies), "Answers kept for repeats. Worry if it grows steadily: a client sends seq without acked.")
}

// ageSeconds returns the age of a stored time, or 0 if there is none. The age of a time in the future is unknown,
// and must not pass for a small one.
func ageSeconds(at, now gate.Wall) float64 {
	if at.IsImpossibleAt(now) {
		return math.Inf(1)
	}
	return oneIf(at != 0) * float64(max(0, now-at)) / 1000
}

// scan returns the extremes and the resources of the table. Those of a million holds may be some seconds old.
func (g *Gauges) scan(view *gate.View) (gate.Extremes, map[string]gate.UseCounts) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if began := g.Clock(); !began.Before(g.nextScan) {
		g.extremes, g.groups = view.Extremes(), view.Groups()
		g.nextScan = began.Add(scanPauses * g.Clock().Sub(began))
	}
	return g.extremes, g.groups
}

func (g *Gauges) collectCluster(to collection, h *cluster.Health) {
	_, _, _, hasLeader := g.Node.Leader()
	isLeader := h.Lag != nil // h.Reachable is 0 on a leader, too, while all disks stand still
	to.gauge("lockd_is_leader", oneIf(isLeader), "1 on the leader, else 0.")
	to.gauge("lockd_has_leader", oneIf(hasLeader), "1 if this node knows a leader. Worry if it stays 0: the node serves no locks.")
	to.gauge("lockd_term", float64(h.Term), "This node's Raft term.")
	to.gauge("lockd_voters", float64(h.Voters), "Members with a vote.")
	to.gauge("lockd_members", float64(h.Members), "Members, with or without a vote.")
	to.gauge("lockd_tables_differ", oneIf(h.Disputed), "1 while the lock tables of the nodes differ. Worry at once: no locks are granted.")
	to.gauge("lockd_apply_lag_entries", float64(h.Unapplied), "Committed log entries that this node has not applied. Worry if it stays above 1000.")
	if isLeader {
		to.gauge("lockd_failure_tolerance", float64(h.Reachable-h.Voters/2-1),
			"How many more voters may fail, of those that can acknowledge the next entry. Only the leader has it. "+
				"Worry if it is 0 with three or five voters. Below 0, commands wait.")
		to.gauge("lockd_missing_voters", float64(h.MissingVoters),
			"Members, of five at most, that have no vote or cannot acknowledge the next entry. "+
				"Only the leader has it. Worry if it stays above 0.")
	}
	for member, took := range h.RoundTrips {
		to.labelled("lockd_peer_round_trip_seconds", prometheus.Labels{"member": member}, took.Seconds(),
			"The round trip from this node to a member, as last measured. "+
				"Worry at 0.1 s or more: commands and reads wait for it.")
	}
	for member, lag := range h.Lag {
		to.labelled("lockd_replication_lag_entries", prometheus.Labels{"member": member}, float64(lag),
			"Committed log entries that a member lacks. Only the leader has it. Worry if it stays above 1000.")
	}
	to <- prometheus.MustNewConstMetric(prometheus.NewDesc("lockd_continuations_total",
		"Log entries that this node, as the leader, added for work that was too much for one entry. Worry if it grows all the time: sessions or queues are very large.", nil, nil),
		prometheus.CounterValue, float64(g.Node.Continuations()))
}

func (g *Gauges) collectNode(to collection, h *cluster.Health) {
	to.labelled("lockd_build_info", prometheus.Labels{"version": g.Version, "go": runtime.Version()}, 1, "Always 1. Worry if the nodes have different versions for long.")
	timing := strconv.FormatFloat(h.TimingMultiplier, 'g', -1, 64)
	to.labelled("lockd_config_info", prometheus.Labels{"timing_multiplier": timing, "cluster_keys": h.KeyIDs}, 1,
		"Always 1. The keys are named by their public ids. Worry if the nodes differ for long.")
	to.gauge("lockd_clock_timestamp_seconds", float64(g.Clock().UnixMilli())/1000,
		"This node's wall clock. Worry if it is not the time of the scrape.")
	to.gauge("lockd_memory_short", oneIf(g.Node.Memory() != cluster.MemoryEnough), "1 while this node has too little memory. Worry at once: the cluster refuses new holds, requests and sessions.")
	to.gauge("lockd_snapshot_timestamp_seconds", timestamp(h.SnapshotAt, 0), "When this node took its newest snapshot, or 0. An idle node takes none.")
	to.gauge("lockd_snapshot_lag_entries", float64(h.SinceSnapshot), "Log entries after the newest snapshot. Worry if it is far above --snapshot-entries: snapshots fail.")
	to.gauge("lockd_certificate_expiry_timestamp_seconds", timestamp(g.CertificateExpiry(), math.Inf(1)), "When the certificate of --tls-cert expires, or +Inf without one. Worry two weeks before.")
	g.collectObstacles(to)
	to.gauge("lockd_disk_fsync_seconds", h.Sync.Seconds(),
		"How long an fsync takes on this node now, even in an idle cluster. "+
			"Worry at 0.1 s or more: commands wait for it.")
	to.gauge("lockd_disk_stalled_seconds", h.Stalled.Seconds(),
		"How long an overdue write has been waiting for this node's disk, or 0. Worry above 0: the node exits at 300.")
	if h.Disk != nil {
		to.gauge("lockd_disk_size_bytes", float64(h.Disk.Total), "The size of the file system with the data directory.")
		to.gauge("lockd_disk_free_bytes", float64(h.Disk.Free),
			"The free space of the file system with the data directory. "+
				"Worry below a tenth: a node with a full disk exits.")
	}
}

func (g *Gauges) collectObstacles(to collection) {
	if g.Obstacles != nil {
		to.gauge("lockd_connection_obstacles", float64(g.Obstacles()), "Reasons known to this node why a new "+
			"connection would fail. Worry above 0: the next restart may cause an outage. lockctl status names them.")
	}
	if g.Tasks != nil {
		for name, fails := range g.Tasks() {
			to.labelled("lockd_task_failing", prometheus.Labels{"task": name}, oneIf(fails), "1 if the node has "+
				"stopped doing a task, such as writing its audit log. Worry at 1: lockctl status names the cause.")
		}
	}
	if g.Outsiders != nil {
		to.gauge("lockd_other_cluster_callers", float64(g.Outsiders()), "Members of another cluster that treat this "+
			"node as one of theirs. Worry above 0: two clusters may grant the same locks.")
	}
}
