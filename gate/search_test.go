package gate_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"lockd/gate"
)

// The search tries, breadth first, every sequence of moves that a few jobs and people can make on
// four names. It has no model of the table, because a model can share the table's mistakes. It
// records what each caller was told, and checks the promises of the manual against that.
//
// To add
//   - an option: add a constant and a word in search_scope_test.go, use it in job.acquire, and name
//     it in testdata/search/scopes.txt;
//   - a move: add a moveKind in search_moves_test.go, offer it there, and add a case to world.do;
//   - a check: call world.report from checkState, checkGrant or checkStart in search_checks_test.go.
//
// Add any new state that decides later results to search_key_test.go. Otherwise the search treats
// different states as equal, and explores only the first.

var (
	searchMoves = flag.Int("search.moves", 0, "try about this many moves in each scope (0: by the test's length)")
	searchLevel = flag.Uint("search.level", gate.MaxLevel, "search the lock table at this level")
	searchFull  = flag.Bool("search.full", false, "search for minutes, and fail if a known finding is not found")
)

const (
	// The budgets, in moves for each scope. A budget of time would not be deterministic.
	shortSearchMoves = 1_000
	longSearchMoves  = 10_000
	fullSearchMoves  = 300_000

	// lowestSearchLevel is the first level with lift and the long history, which every scope uses.
	lowestSearchLevel = 4

	scopesFile = "testdata/search/scopes.txt"
	knownFile  = "testdata/search/known.txt"
)

func searchBudget() int {
	switch {
	case *searchMoves > 0:
		return *searchMoves
	case *searchFull:
		return fullSearchMoves
	case testing.Short():
		return shortSearchMoves
	}
	return longSearchMoves
}

func TestSearchFindsOnlyWhatIsKnown(t *testing.T) {
	if *searchLevel < lowestSearchLevel || *searchLevel > gate.MaxLevel {
		t.Fatalf("-search.level must be between %d and %d", lowestSearchLevel, gate.MaxLevel)
	}
	known := readKnownFindings(t)
	found, skipped := searchAllScopes(t)
	for _, text := range slices.Sorted(maps.Keys(found)) {
		if slices.Contains(known, text) {
			if testing.Verbose() {
				t.Logf("known: %s%v", text, found[text])
			}
			continue
		}
		t.Errorf("NEW: %s%v", text, found[text])
	}
	if !*searchFull || skipped > 0 {
		return
	}
	for _, text := range known {
		if found[text] == nil {
			t.Errorf("%q is no longer found: remove it from %s", text, knownFile)
		}
	}
}

// searchAllScopes returns the findings of all scopes, and the number of scopes that -run has left out.
func searchAllScopes(t *testing.T) (found findings, skipped int) {
	scopes := readSearchLines(t, scopesFile)
	byScope := make([]findings, len(scopes))
	t.Run("scope", func(t *testing.T) {
		for i, line := range scopes {
			t.Run(line, func(t *testing.T) {
				t.Parallel()
				scope, err := parseSearchScope(line, uint32(*searchLevel))
				if err != nil {
					t.Fatalf("%s: %v", scopesFile, err)
				}
				s := &search{scope: scope, found: findings{}, seen: map[uint64]bool{}, reloaded: map[uint64]bool{}}
				coverage := s.run(searchBudget())
				t.Logf("%d forms, %d moves, %d states: %s", len(scope.forms), s.moves, len(s.seen), coverage)
				byScope[i] = s.found
			})
		}
	})
	found = findings{}
	for _, part := range byScope { // in the file's order, so that timing does not choose among equally short paths
		if part == nil {
			skipped++
		}
		for text, path := range part {
			found.add(text, path)
		}
	}
	return found, skipped
}

// readKnownFindings also checks that docs/RULES.md contains the words that each line quotes.
func readKnownFindings(t *testing.T) (known []string) {
	unwrap := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	rules := unwrap(readSearchFile(t, "../docs/RULES.md"))
	for _, line := range readSearchLines(t, knownFile) {
		text, quote, _ := strings.Cut(line, " | ")
		if !strings.Contains(rules, unwrap(quote)) {
			t.Errorf("docs/RULES.md does not contain %q, which %s quotes for %q", quote, knownFile, text)
		}
		known = append(known, strings.TrimSpace(text))
	}
	return known
}

func readSearchLines(t *testing.T, file string) (list []string) {
	for line := range strings.Lines(readSearchFile(t, file)) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			list = append(list, line)
		}
	}
	return list
}

func readSearchFile(t *testing.T, file string) string {
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// findings maps the text of each broken promise to the shortest path that has shown it.
type findings map[string]movePath

func (f findings) add(text string, path movePath) {
	if old, exists := f[text]; !exists || len(path) < len(old) {
		f[text] = slices.Clone(path)
	}
}

// A search explores one scope.
type search struct {
	scope *searchScope
	found findings
	moves int
	// seen holds each stateKey.whole that was reached, and reloaded each stateKey.table.
	seen, reloaded map[uint64]bool
}

// run searches until it has exceeded the budget or seen all states, and describes how far it got.
func (s *search) run(budget int) string {
	// A prime stride visits each path once, and spreads the budget evenly over an unfinished depth.
	const stride = 1_000_003
	frontier := []movePath{nil}
	depth := 0
	for ; len(frontier) > 0; depth++ {
		var next []movePath
		for i := range frontier {
			if s.moves > budget {
				return fmt.Sprintf("complete to depth %d, and %d%% of the next", depth, 100*i/len(frontier))
			}
			next = append(next, s.expand(frontier[i*stride%len(frontier)])...)
		}
		frontier = next
	}
	return fmt.Sprintf("all states, at depth %d", depth)
}

// expand tries each move after path, and returns the paths to new states. It replays path, because
// a frontier of tables would need far more memory.
func (s *search) expand(path movePath) (next []movePath) {
	parent := newWorld(s.scope.level, s.found)
	for _, m := range path {
		parent.do(m)
	}
	for _, m := range parent.moves(s.scope) {
		w := parent.fork()
		w.do(m)
		s.moves++
		queueIsTooLong := s.scope.has(onlyOneQueued) && w.table.Peek().Size().Requests > 1
		if w.isPruned || queueIsTooLong {
			continue
		}
		key := w.key(s.scope)
		if s.seen[key.whole] {
			continue
		}
		s.seen[key.whole] = true
		if !s.reloaded[key.table] {
			s.reloaded[key.table] = true
			w.checkReload()
		}
		reached := w.path
		isDeadlocked := w.drain()
		if !isDeadlocked { // the states after a deadlock would hide other causes
			next = append(next, reached)
		}
	}
	return next
}
