package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/xrash/smetrics"
	"go.yaml.in/yaml/v4"

	"lockd/internal/textfile"
)

// The functions of this file only word messages. They never decide what a file means. They repeat a
// line only if it looks like a setting, because --config may name a secret file by mistake.

const (
	// maxLookBack is how many lines before the YAML parser's complaint the mistake may be.
	maxLookBack = 50
	// maxKeyTypos is by how many letters a key may differ from the one that a message suggests.
	maxKeyTypos = 2
)

var (
	// settingLine matches what people write for a setting: indentation, key, separator and value.
	settingLine = regexp.MustCompile(`^(\s*)((?:export |- )?["']?[\w.-]+["']?)(\s*[:=]\s*|\s+|$)(.*)$`)
	// itemLine matches an item of a list: indentation and value.
	itemLine = regexp.MustCompile(`^(\s*)-\s+(.*)$`)
	comment  = regexp.MustCompile(`(^|\s+)#.*`)
)

// explainSyntax turns an error of the YAML parser into one that names the line to change. The parser
// often notices a mistake some lines later, so the search begins after the last line up to which the
// file is valid.
func (f *configFile) explainSyntax(err error) error {
	if line, problem := textfile.Check([]byte(f.text)); line > 0 {
		return f.errorAt(line, "the line "+problem)
	}
	lines := strings.Split(f.text, "\n")
	last, message := positionOf(err)
	last = min(last, len(lines))
	first := last
	for first > max(1, last-maxLookBack) && !isMapping(strings.Join(lines[:first-1], "\n")) {
		first--
	}
	for number := first; number <= last; number++ {
		if mistake := f.mistakeIn(lines[number-1]); mistake != "" {
			return f.errorAt(number, mistake)
		}
	}
	// An indented first key is valid by itself, but no later key may then begin in the first column.
	top := slices.IndexFunc(lines, settingLine.MatchString)
	if top >= 0 && top < last && strings.HasPrefix(lines[top], " ") && !strings.HasPrefix(lines[last-1], " ") {
		if mistake := f.mistakeIn(lines[top]); mistake != "" {
			return f.errorAt(top+1, mistake)
		}
	}
	return f.errorAt(first, message+`: write each setting on a line of its own, such as "name: n1", `+
		`and begin comments with #`)
}

// positionOf returns the line and the cause of an error of the YAML parser.
func positionOf(err error) (line int, message string) {
	var several *yaml.LoadErrors
	var one *yaml.LoadError
	switch {
	case errors.As(err, &several) && len(several.Errors) > 0:
		return max(1, several.Errors[0].Mark.Line), "this cannot be read as a setting"
	case errors.As(err, &one):
		return max(1, one.Mark.Line), "this is not valid YAML (" + one.Message + ")"
	}
	return 1, fmt.Sprint(err)
}

func isMapping(text string) bool {
	var values map[string]yaml.Node
	return yaml.Unmarshal([]byte(text), &values) == nil
}

// mistakeIn returns what is wrong with a line and how to write it, or "".
func (f *configFile) mistakeIn(line string) string {
	line, lookalike := textfile.Retype(comment.ReplaceAllString(line, "$1"))
	if strings.HasPrefix(line, "```") {
		return "this is a Markdown code fence: delete the line"
	}
	var causes []string
	note := func(isWrong bool, cause string) {
		if isWrong {
			causes = append(causes, cause)
		}
	}
	note(lookalike != "", "the line contains "+lookalike)
	indentation := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	note(strings.Contains(indentation, "\t"), "the line is indented with a tab, which YAML does not allow")
	line = strings.TrimRight(comment.ReplaceAllString(line, ""), " \t")

	var start, value string
	setting, item := settingLine.FindStringSubmatch(line), itemLine.FindStringSubmatch(line)
	switch {
	case setting != nil && f.likelyKey(setting[2]) != "" && (item == nil || strings.Contains(setting[3], ":")):
		key, separator := f.likelyKey(setting[2]), strings.TrimLeft(setting[3], " \t")
		start, value = key+": ", setting[4]
		if setting[3] == "" && value == "" {
			value = "VALUE"
		}
		note(indentation != "" && len(causes) == 0, "the key is indented")
		note(item != nil, "the settings cannot be a list")
		note(strings.HasPrefix(separator, "="), `YAML has ": " between key and value, not "="`)
		note(separator == ":" && value != "", "a space is missing after the colon")
		note(separator == "", "a colon is missing after the key")
		note(item == nil && strings.Trim(setting[2], `"'`) != key, "the key is spelt "+key)
	case item != nil:
		start, value = "  - ", item[2]
	case len(causes) > 0:
		return causes[0] + ": type it again with plain spaces and quotes"
	}
	right := quoted(value)
	if _, isIP := parseIPHost(value); isIP && item != nil && strings.HasPrefix(value, "[") {
		right = inQuotes(value) // YAML would read a list in the list
	}
	note(right != value, quotingCause(value))
	if len(causes) == 0 {
		return ""
	}
	return strings.Join(causes, ", and ") + ". Write: " + strings.TrimSpace(start+right)
}

func quotingCause(value string) string {
	if strings.HasPrefix(value, `"`) || strings.HasPrefix(value, "'") {
		return "the quotes do not match, or there is a backslash between double quotes"
	}
	return "YAML misreads " + value + " without quotes"
}

// quoted returns value so that YAML reads it as one value or as a list of values.
func quoted(value string) string {
	var values map[string]yaml.Node
	if yaml.Unmarshal([]byte("key: "+value), &values) == nil {
		if _, isFlat := textOf(new(values["key"])); isFlat {
			return value
		}
	}
	if value == "[" || strings.HasPrefix(value, "[") && strings.HasSuffix(value, ",") {
		return value // the list goes on in the next line
	}
	if _, isIP := parseIPHost(value); !isIP && isList(value) {
		items := strings.Split(value[1:len(value)-1], ",")
		for i := range items {
			items[i] = inQuotes(strings.TrimSpace(items[i]))
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	return inQuotes(value)
}

// isList tells [a, b] from [::1], [::2].
func isList(value string) bool {
	first, _, _ := strings.Cut(value, ",")
	_, beginsWithIP := parseIPHost(first)
	return strings.HasPrefix(value, "[") && strings.HasSuffix(value, "]") && !beginsWithIP
}

func inQuotes(value string) string { return strconv.Quote(strings.Trim(value, `"'`)) }

// likelyKey returns the key that written resembles, or "".
func (f *configFile) likelyKey(written string) (likely string) {
	letters := func(text string) string {
		return strings.Map(func(r rune) rune {
			if unicode.IsLetter(r) || unicode.IsDigit(r) {
				return unicode.ToLower(r)
			}
			return -1
		}, text)
	}
	written = strings.TrimPrefix(letters(strings.TrimPrefix(written, "export ")), "lockd")
	fewest := maxKeyTypos + 1
	for _, key := range f.keys {
		if typos := smetrics.WagnerFischer(written, letters(key), 1, 1, 1); typos < fewest &&
			strings.HasPrefix(written, key[:1]) {
			likely, fewest = key, typos
		}
	}
	return likely
}

func (f *configFile) explainKey(key string) string {
	likely := f.likelyKey(key)
	_, lookalike := textfile.Retype(key)
	var cause string
	switch {
	case key == "config":
		return "a configuration file cannot name another: delete the key config"
	case likely == "":
		return fmt.Sprintf("unknown key %q: the keys are %s", key, strings.Join(f.keys, ", "))
	case lookalike != "":
		cause = "it contains " + lookalike
	case strings.HasPrefix(key, "-"):
		cause = "only flags begin with dashes"
	case strings.HasPrefix(key, "LOCKD_"):
		cause = "that is the name of a variable"
	case key != strings.ToLower(key):
		cause = "keys are in lower case"
	case strings.ContainsAny(key, "_. "):
		cause = "dashes join the words of a key"
	default:
		cause = "it may be misspelt"
	}
	return fmt.Sprintf("unknown key %q: %s. Write: %s", key, cause, likely)
}

// explainNesting explains an entry whose value is neither one value nor a list of values.
func (f *configFile) explainNesting(e entry) (line int, message string) {
	const expected = "expected one value or a list of values"
	inner := entriesOf(e.value)
	if e.value.Kind == yaml.SequenceNode {
		for _, item := range e.value.Content {
			inner = append(inner, entriesOf(item)...)
		}
	}
	var members []string
	for _, nested := range inner {
		value, _ := textOf(nested.value)
		if isMember(e, nested) {
			members = append(members, nested.key+"="+value)
		} else if key := cmp.Or(f.likelyKey(e.key+nested.key), f.likelyKey(nested.key)); key != "" {
			return e.line, fmt.Sprintf("%s, because settings are not nested. Write, without indentation: %s: %s",
				expected, key, quoted(cmp.Or(value, "VALUE")))
		}
	}
	if len(members) > 0 {
		return e.line, fmt.Sprintf("%s. Write: %s: %s", expected, e.key, strings.Join(members, ","))
	}
	if !slices.Contains(f.keys, e.key) {
		return e.line, f.explainKey(e.key)
	}
	lines := strings.Split(f.text, "\n")
	for _, node := range slices.Concat([]*yaml.Node{e.value}, e.value.Content) {
		if mistake := f.mistakeIn(lines[min(node.Line, len(lines))-1]); mistake != "" {
			return node.Line, expected + ", but " + mistake
		}
	}
	return e.line, expected + " for " + e.key
}

// isMember reports whether nested is a member's NAME: ADDRESS below a key that takes NAME=ADDRESS.
func isMember(outer, nested entry) bool {
	return (outer.key == "peer" || outer.key == "initial-cluster") && isHostPort(nested.value.Value) &&
		nested.key != "listen" && nested.key != "advertise"
}

func explainDuplicate(first, second entry) string {
	message := fmt.Sprintf("key %q already defined at line %d: ", second.key, first.line)
	if slices.Contains([]string{"allow-host", "proxy", "peer"}, second.key) {
		one, _ := textOf(first.value)
		other, _ := textOf(second.value)
		return message + "give all values in one line. Write: " + second.key + ": " + quoted(one+","+other)
	}
	return message + "delete one of the two lines"
}

// typoIn describes a character in the value of e that only looks like ASCII, and gives the right line.
// It returns "" if there is none. Between real quotes, every character counts as meant.
func typoIn(e entry) string {
	var found string
	var right []string
	for _, node := range slices.Concat([]*yaml.Node{e.value}, e.value.Content) {
		if node.Kind != yaml.ScalarNode {
			continue
		}
		typed, lookalike := textfile.Retype(node.Value)
		if node.Style == 0 {
			found = cmp.Or(found, lookalike)
		}
		right = append(right, strings.Trim(comment.ReplaceAllString(typed, ""), ` "'`))
	}
	if found == "" {
		return ""
	}
	return fmt.Sprintf("the value of %s contains %s, which YAML takes as part of it. Write: %[1]s: %[3]s",
		e.key, found, quoted(strings.Join(right, ",")))
}
