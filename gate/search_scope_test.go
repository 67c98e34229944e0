package gate_test

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"lockd/gate"
)

// options is a set of the things that a scope puts in play, or that one acquire uses.
type options uint64

const (
	// The options of an acquire. They must come before withNested.
	optShared options = 1 << iota
	optNode           // p without its tree, as a third name
	optPair           // the two names other than the job's own
	optLimit          // a limit of searchLimit
	optBoth           // p/a and p/b
	optAny            // p/a or p/b
	optAnyTwo         // two of the three names
	optSelect         // any resource below p
	optKeep
	optMinHold
	optUntilSuccess
	optThrough    // through p
	optThroughOwn // through the job's own name
	optFirst
	optLatest
	optDelay // a session with a lock delay
	optTTL   // a private session
	optTry
	optHold // a person's persistent hold
	optFor  // the same with hold_for
	optExtend
	optBare // a job without a session
	optBuild1
	optBuild2
	optBuild3
	optReuse // in the session of a job that the run's client has already
	// A job comes from its run's first client, unless it has one of these. They do not count as options of the acquire.
	optOther // from a second client
	optAnon  // without a client id

	// These allow more moves.
	withNested
	withFreeze
	withDowngrade
	withBreak
	withPromote
	withSameRun // a run id is used again while its job runs
	withCI      // a second user, without break permission
	withKey     // a key, as a further name
	withCleanUp // releases without a fencing token, and from outside the session
	withRepeat  // polls, and repeats in the same session
	withCrash   // every way to end a job, and what the next holder is told of it
	withInner   // a nested run asks for what a run around it holds

	// These narrow the search, so that it gets deeper.
	onlyTwoNames // no job names p/b alone
	onlyOneName  // no job names p or p/b alone, nor p/a if there is a key
	onlyTries
	onlyOneQueued

	acquireOptions = withNested - 1
	allOptions     = onlyTwoNames - 1
	poolOptions    = optAny | optAnyTwo | optSelect
	buildOptions   = optBuild1 | optBuild2 | optBuild3
	clientOptions  = optOther | optAnon
	nameOptions    = optNode | optPair | optBoth | poolOptions
)

// optionsByWord spells the options in scopes.txt and in printed paths.
var optionsByWord = map[string]options{
	"shared": optShared, "node": optNode, "pair": optPair, "limit": optLimit, "both": optBoth,
	"any": optAny, "any2": optAnyTwo, "select": optSelect,
	"keep": optKeep, "minhold": optMinHold, "until": optUntilSuccess,
	"through": optThrough, "thru-own": optThroughOwn, "first": optFirst, "latest": optLatest,
	"delay": optDelay, "ttl": optTTL, "try": optTry,
	"hold": optHold, "for": optFor, "extend": optExtend, "bare": optBare,
	"build1": optBuild1, "build2": optBuild2, "build3": optBuild3,
	"reuse": optReuse, "other": optOther, "anon": optAnon,

	"nested": withNested, "freeze": withFreeze, "downgrade": withDowngrade, "break": withBreak,
	"promote": withPromote, "same": withSameRun, "ci": withCI, "key": withKey,
	"cleanup": withCleanUp, "repeat": withRepeat, "crash": withCrash, "inner": withInner,

	"two": onlyTwoNames, "one": onlyOneName, "noqueue": onlyTries, "onequeued": onlyOneQueued,

	"all": allOptions,
}

// exclusiveOptions lists the groups of which an acquire uses at most one option.
var exclusiveOptions = []options{
	optShared | optLimit,
	nameOptions,
	buildOptions,
	optMinHold | optUntilSuccess,
	optHold | optFor | optBare | optTTL | optDelay | optReuse,
	optHold | optExtend | optBare | optTTL | optDelay | optReuse,
}

// has reports whether o contains at least one of the wanted options.
func (o options) has(wanted options) bool { return o&wanted != 0 }

func (o options) count() int { return bits.OnesCount64(uint64(o)) }

func (o options) flags() (list []string) {
	for word, option := range optionsByWord {
		if o&option == option {
			list = append(list, "--"+word)
		}
	}
	slices.Sort(list)
	return list
}

// subsets returns the subsets of o with at most size options, in ascending order.
func (o options) subsets(size int) []options {
	list := []options{0}
	for option := options(1); option <= o; option <<= 1 {
		for _, smaller := range list {
			if o.has(option) && smaller.count() < size {
				list = append(list, smaller|option)
			}
		}
	}
	return list
}

// A searchScope bounds what can happen in one search.
type searchScope struct {
	options
	level uint32
	runs  runIndex
	// forms lists the acquires with which a job can start.
	forms []jobForm
}

// parseSearchScope parses a line such as "3 2 keep through".
func parseSearchScope(line string, level uint32) (*searchScope, error) {
	s := &searchScope{level: level}
	var optionsPerAcquire int
	_, err := fmt.Sscanf(line, "%d %d", &s.runs, &optionsPerAcquire)
	if err != nil || s.runs < 1 || s.runs > maxSearchRuns {
		return nil, fmt.Errorf("%q must begin with 1 to %d runs and a number of options", line, maxSearchRuns)
	}
	for _, word := range strings.Fields(line)[2:] {
		if optionsByWord[word] == 0 {
			return nil, fmt.Errorf("%q is not an option", word)
		}
		s.options |= optionsByWord[word]
	}
	for _, chosen := range (s.options & acquireOptions &^ clientOptions).subsets(optionsPerAcquire) {
		if s.has(onlyTries) {
			chosen |= optTry
		}
		for _, client := range (s.options & clientOptions).subsets(1) {
			for name := range nameCount {
				if form := (jobForm{options: chosen | client, name: name}); s.offers(form) {
					s.forms = append(s.forms, form)
				}
			}
		}
	}
	return s, nil
}

// offers reports whether the form is valid, within the scope, and not a duplicate of another form.
func (s *searchScope) offers(f jobForm) bool {
	contradicts := func(group options) bool { return (f.options & group).count() > 1 }
	switch {
	case slices.ContainsFunc(exclusiveOptions, contradicts),
		f.isPerson() && f.has(optKeep),
		f.name == nameB && s.has(onlyTwoNames),
		f.name != nameKey && s.has(onlyOneName) && (f.name != nameA || s.has(withKey)),
		f.name == nameKey && (!s.has(withKey) || f.has(optShared|optPair|optThrough|optThroughOwn)),
		f.name != nameP && f.has(optNode),
		f.name != nameA && f.has(poolOptions|optBoth), // these ignore the name
		f.name == nameP && f.has(optThroughOwn) && s.has(optThrough):
		return false
	}
	sample := job{jobForm: f, outer: noRun, seq: 1, session: gate.SessionID{Number: 1, Nonce: 1}}
	cmd := new(world).acquireOf(&sample)
	return cmd.Validate() == nil && cmd.Level() <= s.level
}

// isSymmetric reports whether the scope offers the same moves for p/a and p/b.
func (s *searchScope) isSymmetric() bool { return !s.has(withFreeze | onlyTwoNames | onlyOneName) }
