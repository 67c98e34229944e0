package workload

import (
	"context"
	"sync"
	"time"

	"lockd/bench/measure"
	"lockd/bench/process"
	"lockd/bench/report"
	"lockd/bench/system"
)

// step is one operation of client i. It returns the latency. A step with a negative latency does not count.
type step func(ctx context.Context, i int, client system.Client) (time.Duration, error)

// result has the figures of one setting.
type result struct {
	latencies measure.Histogram
	elapsed   time.Duration
	// nodes and generator are the CPU times.
	nodes     []time.Duration
	generator time.Duration
	// leader is the index of the leader in nodes, or -1 if the leader changed.
	leader  int
	retries system.Retries
}

// drive makes all clients repeat do, and measures the steps that end within the measured time.
func (b *bench) drive(ctx context.Context, all clients, do step) (*result, error) {
	leader, err := b.leaderOrOnlyNode(ctx)
	if err != nil {
		return nil, err
	}
	start := time.Now().Add(b.WarmUp)
	end := start.Add(b.Duration)
	sum := &result{elapsed: b.Duration}
	// One histogram per client would not fit into the processor's caches.
	var latencies [sharedHistograms]histogram
	// The last call reads the CPU times.
	err = each(ctx, len(all)+1, len(all)+1, func(ctx context.Context, i int) error {
		if i == len(all) {
			return b.measureCPU(ctx, start, end, sum)
		}
		for {
			latency, err := do(ctx, i, all[i])
			if err != nil {
				return err
			}
			now := time.Now()
			if !now.Before(end) {
				return nil
			}
			if latency >= 0 && !now.Before(start) {
				latencies[i%len(latencies)].record(latency)
			}
		}
	})
	if err != nil {
		return nil, err
	}
	for i := range latencies {
		sum.latencies.Merge(&latencies[i].counts)
	}
	sum.retries = all.retries()
	if sum.leader, err = b.leaderOrOnlyNode(ctx); sum.leader != leader {
		sum.leader = -1
	}
	return sum, err
}

// leaderOrOnlyNode returns the index of the node that orders all commands.
func (b *bench) leaderOrOnlyNode(ctx context.Context) (int, error) {
	if len(b.Service.Nodes()) == 1 {
		return 0, nil
	}
	return b.Service.Leader(ctx)
}

// histogram is shared by several clients.
type histogram struct {
	mu     sync.Mutex
	counts measure.Histogram
}

func (h *histogram) record(d time.Duration) {
	h.mu.Lock()
	h.counts.Record(d)
	h.mu.Unlock()
}

// measureCPU reads the CPU times at the beginning and the end of the measured time.
func (b *bench) measureCPU(ctx context.Context, start, end time.Time, into *result) error {
	var nodes [2][]time.Duration
	var generator [2]time.Duration
	for i, moment := range []time.Time{start, end} {
		if err := sleep(ctx, time.Until(moment)); err != nil {
			return err
		}
		var err error
		if nodes[i], err = b.nodeCPU(); err != nil {
			return err
		}
		if generator[i], err = process.OwnCPU(); err != nil {
			return err
		}
	}
	for i := range nodes[0] {
		into.nodes = append(into.nodes, nodes[1][i]-nodes[0][i])
	}
	into.generator = generator[1] - generator[0]
	return nil
}

// nodeCPU returns the CPU time of each node.
func (b *bench) nodeCPU() (all []time.Duration, err error) {
	for _, node := range b.Service.Nodes() {
		cpu, err := node.CPU()
		if err != nil {
			return nil, err
		}
		all = append(all, cpu)
	}
	return all, nil
}

// speed returns the columns of throughput and latency. rate is the unit of the throughput.
func (t *result) speed(rate string) []report.Metric {
	return []report.Metric{
		report.Of(rate+"/s", measure.Median, float64(t.latencies.Count())/t.elapsed.Seconds()),
		report.Of("p50 ms", measure.Median, milliseconds(t.latencies.Quantile(0.50))),
		report.Of("p99 ms", measure.Median, milliseconds(t.latencies.Quantile(0.99))),
		report.Of("max ms", measure.Max, milliseconds(t.latencies.Max())),
	}
}

// metrics returns the columns of W1 to W4: speed, CPU times and repeated calls.
func (t *result) metrics(rate string) []report.Metric {
	count, metrics := float64(t.latencies.Count()), t.speed(rate)
	if count > 0 {
		var servers time.Duration
		for _, cpu := range t.nodes {
			servers += cpu
		}
		metrics = append(metrics,
			report.Of("server CPU s/1000", measure.Median, servers.Seconds()/count*1000),
			report.Of("client CPU s/1000", measure.Median, t.generator.Seconds()/count*1000))
	}
	if count > 0 && t.leader >= 0 {
		micros := float64(t.nodes[t.leader].Microseconds())
		metrics = append(metrics, report.Of("leader CPU µs", measure.Median, micros/count))
	}
	return append(metrics, retryMetrics(t.retries)...)
}

// retryMetrics returns the columns about repeated calls.
func retryMetrics(t system.Retries) []report.Metric {
	return []report.Metric{
		report.Of("refused", measure.Sum, float64(t.Refused)),
		report.Of("unknown", measure.Sum, float64(t.Unknown)),
		report.Of("disconnected", measure.Sum, float64(t.Disconnected)),
	}
}
