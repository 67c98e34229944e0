package real

import (
	"regexp"
	"strings"
)

// Block is a fenced block of a Markdown page.
type Block struct {
	// Line is the number of the line with the opening fence.
	Line           int
	Language, Text string
}

// Blocks returns the fenced blocks of a Markdown text.
func Blocks(text string) []Block {
	var found []Block
	inside := false
	for i, line := range strings.SplitAfter(text, "\n") {
		switch fence := strings.HasPrefix(line, "```"); {
		case fence && !inside:
			found = append(found, Block{Line: i + 1, Language: strings.TrimSpace(strings.TrimPrefix(line, "```"))})
			inside = true
		case fence:
			inside = false
		case inside:
			found[len(found)-1].Text += line
		}
	}
	return found
}

// Shows reports whether shown, a text on a page, describes output. In shown, … stands for any text in a
// line. Alone in its line, or at the start of any line but the first, it also covers any number of lines.
// The width of gaps does not matter.
func Shows(shown, output string) bool {
	var pattern strings.Builder
	for line := range strings.Lines(regexp.QuoteMeta(strings.TrimSpace(shown)) + "\n") {
		isFirst := pattern.Len() == 0
		spansLines := strings.HasPrefix(line, "…") && !isFirst
		if spansLines || line == "…\n" {
			pattern.WriteString(`(?:.*\n)*`)
		}
		if line != "…\n" {
			line = regexp.MustCompile(`… *`).ReplaceAllString(line, ".*")
			pattern.WriteString(regexp.MustCompile(` +`).ReplaceAllString(line, `[ \t]+`))
		}
	}
	return regexp.MustCompile("^" + pattern.String() + "$").MatchString(strings.TrimSpace(output) + "\n")
}
