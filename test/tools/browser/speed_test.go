package browser

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

var (
	oldReleases = flag.String("old", "", "compare the speed with these `releases`, or with 'last'")
	chosenRows  = flag.String("rows", "", "time only the paragraphs of testdata/features.txt that match this `pattern`")
)

const (
	// A figure is the median of samples runs, in which the builds take turns.
	samples = 5
	// A feature is slower if it takes that much more than in the newest old release, in each of measurements in a row.
	slowerBy, slowerByShare = 2 * time.Millisecond, 0.5
	measurements            = 3
)

// paragraphs returns the lines of the features that match pattern. In a paragraph that makes nothing new, no line
// needs another, so each counts as a paragraph.
func paragraphs(t *testing.T, pattern string) (all [][]string) {
	text, err := os.ReadFile("testdata/features.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, paragraph := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		lines := strings.Split(paragraph, "\n")
		if regexp.MustCompile(`\$new|\$id|sweep`).MatchString(paragraph) {
			all = append(all, lines)
		} else {
			all = slices.AppendSeq(all, slices.Chunk(lines, 1))
		}
	}
	return slices.DeleteFunc(all, func(lines []string) bool {
		return !slices.ContainsFunc(lines, regexp.MustCompile(pattern).MatchString)
	})
}

var remembered = regexp.MustCompile(`"(id|token|request)": ?"?([\w-]+)`)

// time returns how long one line takes.
func (s *site) time(line string) (time.Duration, error) {
	expanded := os.Expand(strings.TrimPrefix(line, "- "), func(name string) string { return s.variables[name] })
	verb, rest, _ := strings.Cut(expanded, " ")
	if verb == "view" {
		return s.timeView(rest), nil
	}
	run := s.request
	if verb == "lockctl" {
		run = s.command
	}
	address, began := s.Leader().URL, time.Now()
	output, err := run(address, verb, rest)
	took := time.Since(began)
	if err != nil {
		return 0, fmt.Errorf("%s: %w: %.300s", expanded, err, output)
	}
	for _, found := range remembered.FindAllSubmatch(output[:min(len(output), 4<<10)], -1) {
		s.variables[string(found[1])] = string(found[2])
	}
	return took, nil
}

func (s *site) request(address, method, rest string) ([]byte, error) {
	path, body, _ := strings.Cut(rest, " ")
	request, err := http.NewRequest(method, address+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Content-Type": {api.ContentJSON}, "Fleet-Lock-Protocol": {"true"}}
	response, err := s.HTTP.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	output, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusBadRequest {
		err = errors.New(response.Status)
	}
	return output, err
}

func (s *site) command(address, _, arguments string) ([]byte, error) {
	cmd := exec.Command(s.binaries.Lockctl(), strings.Fields(arguments)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.variables["dir"]}
	if !strings.Contains(arguments, "--socket") {
		cmd.Env = append(cmd.Env, "LOCKD_ADDR="+address, "LOCKD_CREDENTIALS="+real.Credentials())
	}
	output, err := cmd.CombinedOutput()
	if arguments == "check" && cmd.ProcessState.ExitCode() == 1 {
		return output, nil // a warning, such as that there is no backup
	}
	return output, err
}

// timeView loads the page, which is signed in, and returns when it shows a text.
func (s *site) timeView(line string) time.Duration {
	fragment, text, _ := strings.Cut(line, " ")
	if s.tab == nil {
		s.tab = newBrowser(s.t)
		link, err := s.command(s.Leader().URL, "", "ui --print")
		if err != nil {
			s.t.Fatalf("%v: %s", err, link)
		}
		s.variables["page"] = s.Leader().URL
		s.tab.open(strings.TrimSpace(string(link)))
		s.tab.sees("#views", "Cluster")
		s.tab.open("about:blank")
	}
	defer s.tab.open("about:blank") // an open page keeps its node busy
	began := time.Now()
	s.tab.open(s.variables["page"] + "/#" + fragment)
	s.tab.sees("#list, #lock, #cluster", text)
	return time.Since(began)
}

// timeParagraph returns the median time of each line at each site. It is zero if an old release refuses the line.
func timeParagraph(t *testing.T, sites []*site, lines []string) (medians [][]time.Duration) {
	times := make(map[[2]int][]time.Duration)
	for range samples {
		name := fmt.Sprintf("new-%08x", rand.Uint32())
		for i, s := range sites {
			s.variables["new"] = name
			for j, line := range lines {
				took, err := s.time(line)
				if err != nil && i == len(sites)-1 {
					t.Error(err)
				}
				times[[2]int{j, i}] = append(times[[2]int{j, i}], took)
			}
		}
	}
	for j := range lines {
		medians = append(medians, make([]time.Duration, len(sites)))
		for i := range sites {
			medians[j][i] = slices.Sorted(slices.Values(times[[2]int{j, i}]))[samples/2]
		}
	}
	return medians
}

// isSlower compares the last two times.
func isSlower(times []time.Duration) bool {
	old, today := times[len(times)-2], times[len(times)-1]
	return old > 0 && today-old > max(slowerBy, time.Duration(slowerByShare*float64(old)))
}

func chosenReleases(t *testing.T) (releases []real.Release) {
	for _, version := range strings.Fields(*oldReleases) {
		i := slices.IndexFunc(real.Releases, func(r real.Release) bool { return r.Version == version })
		if version == "last" {
			i = len(real.Releases) - 1
		} else if i < 0 {
			t.Fatalf("there is no release %s", version)
		}
		releases = append(releases, real.Releases[i])
	}
	return releases
}

// The comparison runs without a network, so it cannot download the modules of a release.
func TestTheOldReleasesBuild(t *testing.T) {
	if *oldReleases == "" {
		t.Skip("run 'make compare-speed' for this test")
	}
	for _, release := range chosenReleases(t) {
		release.Built(t)
	}
}

func startSites(t *testing.T, size int, seed uint64) (sites []*site) {
	for _, release := range chosenReleases(t) {
		_, programs := release.Built(t)
		sites = append(sites, newSite(t, release.Version, programs, size, seed))
	}
	return append(sites, newSite(t, "today", binaries, size, seed))
}

// compareSpeed writes a table, and fails for each line that is slower.
func compareSpeed(t *testing.T, sites []*site, table io.Writer) {
	fmt.Fprint(table, "| ms |")
	for _, s := range sites {
		fmt.Fprintf(table, " %s |", s.name)
	}
	fmt.Fprintf(table, "\n|---|%s\n", strings.Repeat("---:|", len(sites)))
	for _, lines := range paragraphs(t, *chosenRows) {
		medians := timeParagraph(t, sites, lines)
		for i := 1; i < measurements && slices.ContainsFunc(medians, isSlower); i++ {
			for j, again := range timeParagraph(t, sites, lines) {
				if isSlower(medians[j]) {
					medians[j] = again
				}
			}
		}
		for j, line := range lines {
			if strings.HasPrefix(line, "- ") {
				continue
			}
			fmt.Fprintf(table, "| `%.70s` |", line)
			for _, took := range medians[j] {
				fmt.Fprintf(table, " %.1f |", took.Seconds()*1000)
			}
			if fmt.Fprintln(table); isSlower(medians[j]) {
				t.Errorf("slower: %s: %v", line, medians[j])
			}
		}
	}
}

func TestNoFeatureIsSlower(t *testing.T) {
	if *oldReleases == "" {
		t.Skip("run 'make compare-speed' for this test")
	}
	report, err := os.Create(filepath.Join(real.Root(), "build", "speed.md"))
	if err != nil {
		t.Fatal(err)
	}
	defer report.Close()
	seed := rand.Uint64()
	for _, size := range []int{100, 10_000} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			fmt.Fprintf(report, "\n## %d names, from the seed %d\n\n", size, seed)
			compareSpeed(t, startSites(t, size, seed), report)
		})
	}
	fmt.Println("All figures are in build/speed.md")
}

// untimed matches what changes the cluster itself, never ends, needs another machine, or is part of a timed view.
var untimed = regexp.MustCompile(`thaw|upgrade|restart|transfer|members|member (invite|remove|replace)|access.close|` +
	`snapshot/saved|profile|events|stream|watch|ssh|audit|\bca\b|\bman$|/v1/login$`)

func TestEachCommandAndRouteIsTimed(t *testing.T) {
	names, err := os.ReadFile(filepath.Join(real.Root(), "test/compat/testdata/names.txt"))
	if err != nil {
		t.Fatal(err)
	}
	lines, offered := slices.Concat(paragraphs(t, "")...), regexp.MustCompile(`(?m)^(?:command (.* .*)|route (\S+ \S+))$`)
	for _, found := range offered.FindAllSubmatch(names, -1) {
		name := string(found[1]) + string(found[2])
		pattern := regexp.MustCompile("^" + regexp.MustCompile(`{.*?}`).ReplaceAllString(name, `\S+`) + `([ ?]|$)`)
		isTimed := slices.ContainsFunc(lines, pattern.MatchString)
		if !isTimed && !untimed.MatchString(name) && !strings.HasPrefix(name, "lockd ") {
			t.Errorf("testdata/features.txt lacks %s", name)
		}
	}
}
