package e2e

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/test/real"
)

var update = flag.Bool("update", false, "write the table in docs/METRICS.md")

func projectFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(real.Root(), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// awaitMetrics waits until the node has a line for each regular expression, and returns all its metrics.
func awaitMetrics(c *real.Cluster, n *real.Node, lines ...string) string {
	var metrics []byte
	for _, line := range lines {
		c.Await(20*time.Second, n.Name+" has "+line, func() bool {
			_, metrics = n.Get("/metrics")
			return regexp.MustCompile("(?m)^lockd_" + line + "$").Match(metrics)
		})
	}
	return string(metrics)
}

func TestMetricsSayWhatHappensAndAreDocumented(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3, "--snapshot-entries=5", "--snapshot-interval=200ms")
	leader, followers := c.Leader(), c.Followers()
	for _, request := range []string{
		`acquire {"key":"secret","run_id":"broken","persistent":true}`,
		`acquire {"key":"secret","run_id":"refused","persistent":true}`,
		`acquire {"key":"secret","run_id":"next","ttl":"1h","wait":"1h","poll":"0s","persistent":true}`,
		`acquire {"key":"secret","run_id":"waits","ttl":"1h","wait":"1h","poll":"0s"}`,
		`break {"key":"secret","token":1,"reason":"test"}`,
		`acquire {"key":"other","run_id":"expires","ttl":"1s"}`,
	} {
		verb, body, _ := strings.Cut(request, " ")
		response, err := c.HTTP.Post(leader.URL+"/v1/keys/"+verb, api.ContentJSON, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	metrics := awaitMetrics(c, leader, "expiries_total 1", "grants_total 3", "breaks_total 1", `refusals_total{code="occupied"} 1`,
		"hold_seconds_count 2", `hold_seconds_sum [1-9]\d?(\.\d*)?`, "wait_seconds_count 1", "table_holds 1", "table_persistent_holds 1", "table_requests 1",
		"table_sessions 1", "table_highest_token 3", "table_longest_queue 1", `table_oldest_hold_seconds [1-9]\d?\.\d*`, `table_oldest_request_seconds [1-9]\d?\.\d*`,
		"commit_seconds_count [1-9]", "batch_commands_sum [56]", "fsync_seconds_count [1-9].*", "snapshot_timestamp_seconds .*e.09", "is_leader 1", "failure_tolerance 1",
		"apply_lag_entries 0", `build_info{.*version=.*} 1`, `certificate_expiry_timestamp_seconds \+Inf`, "commands_total [1-9].*", "continuations_total 0",
		"disk_free_bytes [1-9].*", "disk_size_bytes [1-9].*", "frozen 0", "http_connections [1-9]", "http_event_streams_dropped_total 0",
		`http_refused_total{limit="renewals"} 0`, "http_streams 0", "http_waiting 0", fmt.Sprint("level ", gate.MaxLevel), "memory_short 0", "session_expiries_total 1",
		`snapshot_lag_entries \d`, "table_answers 0", "table_index [1-9].*", "table_overloads_total 0",
		"tables_differ 0", "term [1-9]", "voters 3", fmt.Sprint("max_level ", gate.MaxLevel),
		`disk_fsync_seconds .*[1-9].*`, "disk_stalled_seconds 0", `token_expiry_timestamp_seconds \+Inf`,
		`peer_round_trip_seconds{member="`+followers[0].Name+`"} .*[1-9].*`)
	if strings.Contains(metrics, "secret") {
		t.Error("the metrics have the name of a lock")
	}
	deployed := projectFile(t, "deploy/prometheus/alerts.yaml") + projectFile(t, "deploy/prometheus/alerts_test.yaml") + projectFile(t, "deploy/grafana/lockd.json")
	for _, name := range regexp.MustCompile(`(lockd|process)_\w+`).FindAllString(deployed, -1) {
		if !strings.Contains(metrics, "\n"+name+" ") && !strings.Contains(metrics, "\n"+name+"{") {
			t.Errorf("deploy/ names %s, which the leader does not have", name)
		}
	}
	checkMetricsPage(t, metrics)

	leader.Kill()
	awaitMetrics(c, c.Leader(), "failure_tolerance 0", "elections_total [2-9]", `replication_lag_entries{member="`+leader.Name+`"} [1-9].*`)
	followers[0].Kill()
	awaitMetrics(c, followers[1], "has_leader 0")
}

func checkMetricsPage(t *testing.T, metrics string) {
	const path, mark = "docs/METRICS.md", "-update -->\n"
	page := projectFile(t, path)
	want, _, _ := strings.Cut(page, mark)
	want += mark + "\n| metric | type | meaning | worry |\n|---|---|---|---|\n"
	for _, m := range regexp.MustCompile(`# HELP (lockd_\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)`).FindAllStringSubmatch(metrics, -1) {
		name := "`" + m[1] + "`"
		labels := slices.DeleteFunc(regexp.MustCompile(`\w+=`).FindAllString(m[4], -1), func(l string) bool { return l == "le=" })
		if len(labels) > 0 {
			name += " by " + strings.ReplaceAll(strings.Join(labels, ", "), "=", "")
		}
		meaning, worry, _ := strings.Cut(m[2], " Worry ")
		want += fmt.Sprintf("| %s | %s | %s | %s |\n", name, m[3], meaning, worry)
	}
	if *update {
		if err := os.WriteFile(filepath.Join(real.Root(), path), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if page != want {
		t.Errorf("%s is out of date: run go test ./test/e2e -run TestMetrics -update", path)
	}
}

func TestEachAlertFiresInItsFaultOnlyAndHasASection(t *testing.T) {
	t.Parallel()
	alerts, tests := projectFile(t, "deploy/prometheus/alerts.yaml"), projectFile(t, "deploy/prometheus/alerts_test.yaml")
	for _, rule := range strings.Split(alerts, "- alert: ")[1:] {
		name, _, _ := strings.Cut(rule, "\n")
		if !strings.Contains(rule, "docs/ALERTS.md#"+strings.ToLower(name)+"\n") || !strings.Contains(projectFile(t, "docs/ALERTS.md"), "\n## "+name+"\n") {
			t.Errorf("%s does not link to a section of its own in docs/ALERTS.md", name)
		}
		_, summary, _ := strings.Cut(rule, "summary: ")
		summary, _, _ = strings.Cut(summary, "\n")
		if !strings.Contains(projectFile(t, "docs/ALERTS.md"), "\n## "+name+"\n\n"+summary+"\n") {
			t.Errorf("the section %s of docs/ALERTS.md does not begin with the summary %q", name, summary)
		}
		if !strings.Contains(tests, `alertname="`+name+`"`) {
			t.Errorf("%s fires in no test", name)
		}
	}
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is missing: run 'make deps SUITE=e2e'")
	}
	queries := "groups:\n- name: dashboard\n  rules:\n"
	for i, m := range regexp.MustCompile(`"expr": (".*")`).FindAllStringSubmatch(projectFile(t, "deploy/grafana/lockd.json"), -1) {
		queries += fmt.Sprintf("  - {record: query%d, expr: %s}\n", i, strings.ReplaceAll(m[1], "$__rate_interval", "1m"))
	}
	for _, args := range [][]string{{"test", "rules", "deploy/prometheus/alerts_test.yaml"}, {"check", "rules", "/dev/stdin"}} {
		promtool := exec.Command("promtool", args...)
		promtool.Dir, promtool.Stdin = real.Root(), strings.NewReader(queries)
		if output, err := promtool.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args, err, output)
		}
	}
}
