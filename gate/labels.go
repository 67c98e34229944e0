package gate

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Labels are pairs KEY=VALUE in order, with a line break before and after each. That form can be compared and
// hashed, and a condition is a search for a part of it. Without a pair it is empty.
type Labels string

// A Selector is the pairs that a resource must have, the line "!", and the pairs that it must not have, all in the
// form of Labels. The first part also contains the conditions on words (words.go).
type Selector string

const negation = "!"

func joinLines(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return "\n" + strings.Join(lines, "\n") + "\n"
}

func splitLines(text string) iter.Seq[string] {
	return strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' })
}

// VariableOf returns the end of the name that a label has in an environment.
func VariableOf(key string) string {
	return strings.ToUpper(strings.ReplaceAll(strings.ReplaceAll(key, "-", "_"), ".", "_"))
}

// parsePair returns a pair in canonical form.
func parsePair(key, value string) (string, error) {
	const letters = "abcdefghijklmnopqrstuvwxyz"
	if strings.IndexAny(key, letters) != 0 || strings.Trim(key, letters+"0123456789_-.") != "" || len(key) > MaxKeyBytes {
		return "", fmt.Errorf("the label %q must begin with a letter, and have at most %d of a-z0-9._- only",
			key, MaxKeyBytes)
	}
	value = norm.NFC.String(value)
	if err := checkText(value, MaxValueBytes); err != nil {
		return "", fmt.Errorf("the value of %s: %s", key, strings.TrimPrefix(err.Error(), ErrBadName.Error()+": "))
	}
	return key + "=" + value, nil
}

// ParseLabels returns labels in canonical form. The error says what is wrong with them.
func ParseLabels(labels map[string]string) (Labels, error) {
	if len(labels) > MaxLabels {
		return "", fmt.Errorf("%d labels, and at most %d are allowed", len(labels), MaxLabels)
	}
	var pairs []string
	keys := slices.Sorted(maps.Keys(labels))
	for i, key := range keys {
		pair, err := parsePair(key, labels[key])
		if j := slices.IndexFunc(keys, func(k string) bool { return VariableOf(k) == VariableOf(key) }); j < i {
			err = errors.Join(err, fmt.Errorf("the labels %s and %s would be the same variable", keys[j], key))
		}
		if err != nil {
			return "", err
		}
		pairs = append(pairs, pair)
	}
	return Labels(joinLines(pairs)), nil
}

// All yields the keys and their values.
func (l Labels) All(yield func(key, value string) bool) {
	for pair := range splitLines(string(l)) {
		if key, value, _ := strings.Cut(pair, "="); !yield(key, value) {
			return
		}
	}
}

// Pairs yields each label as KEY=VALUE.
func (l Labels) Pairs() iter.Seq[string] { return splitLines(string(l)) }

// ParseSelector takes conditions such as "os=android", "rack!=3" and "ports~=usb", or none.
func ParseSelector(conditions []string) (Selector, error) {
	if len(conditions) > MaxLabels {
		return "", fmt.Errorf("%d conditions, and at most %d are allowed", len(conditions), MaxLabels)
	}
	var required, forbidden []string
	for _, condition := range conditions {
		line, isNegated, err := parseCondition(condition)
		switch {
		case err != nil:
			return "", err
		case isNegated:
			forbidden = append(forbidden, line)
		default:
			required = append(required, line)
		}
	}
	slices.Sort(required)
	slices.Sort(forbidden)
	return Selector(joinLines(slices.Compact(slices.Concat(required, []string{negation}, forbidden)))), nil
}

// parseCondition returns the line that a condition has in a Selector.
func parseCondition(condition string) (line string, isNegated bool, err error) {
	left, value, found := strings.Cut(condition, "=")
	key := strings.TrimRight(left, negation+wordMark)
	sign := left[len(key):]
	if !found || len(sign) > 1 {
		return "", false, fmt.Errorf("the condition %q is neither LABEL=VALUE nor LABEL!=VALUE nor LABEL~=WORD",
			condition)
	}
	pair, err := parsePair(key, value)
	if err != nil || sign != wordMark {
		return pair, sign == negation, err
	}
	if strings.ContainsAny(value, wordSeparators) {
		return "", false, fmt.Errorf("the condition %q contains a space or a comma; write a condition for each word",
			condition)
	}
	return wordCondition(key, pair[len(key)+1:]), false, nil
}

// Conditions undoes ParseSelector. It returns nil only for the empty Selector.
func (w Selector) Conditions() (conditions []string) {
	sign := "="
	for line := range splitLines(string(w)) {
		if line == negation {
			sign, conditions = "!=", append([]string{}, conditions...)
		} else {
			conditions = append(conditions, strings.Replace(line, "=", sign, 1))
		}
	}
	return conditions
}

// Matches reports whether the labels meet all conditions.
func (w Selector) Matches(l Labels) bool {
	start, _ := w.unmet(l)
	return start < 0
}

// required returns the beginning of the selector, which has the pairs that a resource must have.
func (w Selector) required() string { return string(w[:strings.Index(string(w), "\n"+negation)+1]) }

// forbidden returns the end of the selector, which has the pairs that a resource must not have.
func (w Selector) forbidden() string { return string(w[len(w.required())+len(negation):]) }

// asksAbout reports whether a condition has the key of pair.
func (w Selector) asksAbout(pair string) bool {
	key, _, _ := strings.Cut(pair, "=")
	return strings.Contains(string(w), "\n"+key+"=") || strings.Contains(string(w), "\n"+wordCondition(key, ""))
}

// unmet returns where the first condition begins that the labels do not meet, or -1, and if it requires a pair.
func (w Selector) unmet(l Labels) (start int, isRequired bool) {
	isRequired = true
	for start+1 < len(w) {
		end := start + 1 + strings.IndexByte(string(w[start+1:]), '\n')
		if w[start+1:end] == negation {
			isRequired = false
		} else if l.contain(string(w[start:end+1])) != isRequired {
			return start, isRequired
		}
		start = end
	}
	return -1, false
}

// nextFor returns a text after w. No selector between the two matches the labels. So a search passes a thousand
// selectors that each ask for another serial number in one step.
func (w Selector) nextFor(l Labels) string {
	start, isRequired := w.unmet(l)
	if !isRequired {
		return string(w) + "\x00"
	}
	keyEnd := start + strings.IndexByte(string(w[start:]), '=')
	next := string(w[:keyEnd]) + string('='+1)
	consider := func(value string) {
		if own := string(w[:keyEnd+1]) + value + "\n"; own > string(w) {
			next = min(next, own)
		}
	}
	key, isWord := strings.CutSuffix(string(w[start+1:keyEnd]), wordMark)
	if value := l.valueOf(key); isWord {
		for word := range wordsOf(value) {
			consider(word)
		}
	} else if value != "" {
		consider(value)
	}
	return next
}

func (l Labels) validate() error {
	if again, err := ParseLabels(maps.Collect(l.All)); again != l {
		return errors.Join(errors.New("labels that are not in canonical form"), err)
	}
	return nil
}

func (w Selector) validate() error {
	if again, err := ParseSelector(w.Conditions()); again != w {
		return errors.Join(errors.New("a selector that is not in canonical form"), err)
	}
	return nil
}
