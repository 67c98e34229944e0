package inventory

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"lockd/api"
	"lockd/cmd/lockctl/internal/lazyregexp"
)

// textMark keeps a spreadsheet from interpreting a cell. Some save it with the cell, and others drop it.
const textMark = "'"

var (
	// interpreted matches formulas, errors, truth values, and a value that would lose a character at its edge.
	interpreted = lazyregexp.New(`(?i)^[-=+@＝＋－＠#'\pZ]|[^'\pZ]\pZ+$|^(true|false|wahr|falsch|vrai|faux)$`)
	// innerFormula matches a formula that begins a cell if a spreadsheet splits the line at semicolons, as it does in
	// many locales. It then ignores our quotes. markedFormula matches the same with its textMark.
	innerFormula  = lazyregexp.New(`;(['"\pZ]*[-=+@＝＋－＠])`)
	markedFormula = lazyregexp.New(`;'(['"\pZ]*[-=+@＝＋－＠])`)
	// numeric matches what may be a number, an amount, a date or a time, if it contains a digit.
	numeric = lazyregexp.New(`(?i)^([^\pL']|\d[etz]|\d ?[ap]m?|` +
		`(jan|feb|m[aä]r|apr|ma[yi]|jun|jul|aug|sep|o[ck]t|nov|de[cz])\pL*)+$`)
	// shortInteger matches the numbers that a spreadsheet saves as it has read them.
	shortInteger = lazyregexp.New(`^(0|[1-9]\d{0,8})$`)
)

// needsMark reports whether a spreadsheet might compute value, or save it in another form.
func needsMark(value string) bool {
	if interpreted().MatchString(value) {
		return true
	}
	return strings.ContainsAny(value, "0123456789") && numeric().MatchString(value) &&
		!shortInteger().MatchString(value)
}

// valueOfCell drops the spaces around a cell, or a textMark that CSV would have written. Other apostrophes stay.
func valueOfCell(cell string) string {
	cell = markedFormula().ReplaceAllString(cell, ";$1")
	if value, isMarked := strings.CutPrefix(cell, textMark); isMarked && needsMark(value) {
		return value
	}
	return strings.TrimSpace(cell)
}

// CSV returns a table that Parse reads as the same resources, also after a spreadsheet has saved it. below is the
// reference whose resources these are, or "".
func CSV(resources []api.Resource, below string) string {
	all := make(api.Labels)
	for _, x := range resources {
		maps.Copy(all, x.Labels)
	}
	keys := slices.Sorted(maps.Keys(all))
	lines := []string{csvLine(append([]string{nameKeys[0]}, keys...))}
	for _, x := range resources {
		values := []string{x.Ref}
		if !isWholeReference(x.Ref) || x.Ref == below {
			values[0] = "/" + x.Ref
		}
		if !needsMark(values[0]) && valueOfCell(values[0]) != values[0] {
			values[0] += "/" // or the name would lose a space at its end
		}
		for _, key := range keys {
			values = append(values, x.Labels[key])
		}
		lines = append(lines, csvLine(values))
	}
	text := strings.Join(lines, "")
	if utf8.RuneCountInString(text) < len(text) {
		return "\ufeff" + text // Excel needs the byte order mark to read UTF-8
	}
	return text
}

// csvLine quotes more than package csv does, because a spreadsheet may split at any of the separators.
func csvLine(values []string) string {
	var cells []string
	for _, cell := range values {
		if needsMark(cell) {
			cell = textMark + cell
		}
		cell = innerFormula().ReplaceAllString(cell, ";"+textMark+"$1")
		if strings.ContainsAny(cell, separators+"\" `") {
			cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
		cells = append(cells, cell)
	}
	return strings.Join(cells, ",") + "\n"
}
