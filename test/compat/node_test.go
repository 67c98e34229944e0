package compat

import (
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"lockd/test/real"
)

// metricsTimeout is how long the leader has to measure what it has not measured yet.
const metricsTimeout = 20 * time.Second

var (
	wildcard = regexp.MustCompile(`\{\w+\}`)
	// The libraries choose the other go_* and process_* metrics, so one stands for each group.
	metricType   = regexp.MustCompile(`(?m)^# TYPE ((?:lockd_\w+|go_goroutines|process_resident_memory_bytes) \w+)$`)
	labelledLine = regexp.MustCompile(`(?m)^(lockd_\w+)\{(.*)\} `)
	label        = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

type parameter struct {
	Name, In string
	Ref      string `yaml:"$ref"`
}

// routes returns the routes that a node both describes and serves, with their query parameters.
func routes(t *testing.T, cluster *real.Cluster) (names []string) {
	var described struct {
		Paths      map[string]map[string]struct{ Parameters []parameter }
		Components struct{ Parameters map[string]parameter }
	}
	node := cluster.Leader()
	_, document := node.Get("/v1/openapi.yaml")
	must(t, yaml.Unmarshal(document, &described))
	for pattern, operations := range described.Paths {
		// No route takes TRACE, so the node changes nothing and lists the methods of the path.
		request, err := http.NewRequest(http.MethodTrace, node.URL+wildcard.ReplaceAllString(pattern, "x"), nil)
		must(t, err)
		response, err := cluster.HTTP.Do(request)
		must(t, err)
		must(t, response.Body.Close())
		for method := range strings.SplitSeq(response.Header.Get("Allow"), ", ") {
			operation, found := operations[strings.ToLower(method)]
			if !found {
				continue
			}
			route := "route " + method + " " + wildcard.ReplaceAllString(pattern, "{}")
			names = append(names, route)
			for _, p := range operation.Parameters {
				if p.Ref != "" {
					p = described.Components.Parameters[path.Base(p.Ref)]
				}
				if p.In == "query" {
					names = append(names, route+" ?"+p.Name)
				}
			}
		}
	}
	return names
}

// metrics returns the leader's metrics with their types and labels. Some appear only after a
// while, so it waits for the listed ones.
func metrics(t *testing.T, cluster *real.Cluster, listed []string) (names []string) {
	isOther := func(name string) bool { return !strings.HasPrefix(name, "metric ") }
	listed = slices.DeleteFunc(slices.Clone(listed), isOther)
	complete := real.Poll(metricsTimeout, func() bool {
		_, page := cluster.Leader().Get("/metrics")
		names = metricsIn(string(page))
		return len(without(listed, names)) == 0
	})
	if !complete {
		t.Logf("waited %v for the missing metrics", metricsTimeout)
	}
	return names
}

func metricsIn(page string) (names []string) {
	for _, match := range metricType.FindAllStringSubmatch(page, -1) {
		names = append(names, "metric "+match[1])
	}
	for _, series := range labelledLine.FindAllStringSubmatch(page, -1) {
		for _, pair := range label.FindAllStringSubmatch(series[2], -1) {
			name := pair[1]
			if name == "limit" { // its values are a fixed set, and alerts select them
				name = pair[0]
			}
			names = append(names, "metric "+series[1]+"{"+name+"}")
		}
	}
	return names
}
