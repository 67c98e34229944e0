package inventory

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"lockd/cmd/lockctl/internal/lazyregexp"
	"lockd/internal/textfile"
)

// yamlStart matches a text whose first line, after comments, looks like YAML or JSON.
var yamlStart = lazyregexp.New(`^(\s*#.*\n)*\s*(---|- |\{|\[\s*[{"]|[^\s,;|#]+:\s)`)

// entries reads text in the format of the file's extension. The content decides only if the extension is unknown,
// or cannot be right.
func (p *parser) entries(text string) ([]entry, error) {
	text, err := plainText(text)
	if err != nil || strings.TrimSpace(text) == "" {
		return nil, err
	}
	documents, yamlErr := decodeYAML(text)
	head, tableErr := p.findHeader(text)
	isYAML := yamlErr == nil && hasStructure(documents)
	switch strings.ToLower(filepath.Ext(p.File)) {
	case ".csv", ".tsv":
		isYAML = isYAML && tableErr != nil && yamlStart().MatchString(text)
		if isYAML {
			p.warn(1, "read as YAML, because it is not a table; rename the file to *.yaml")
		}
	case ".yaml", ".yml", ".json":
		isYAML = isYAML || tableErr != nil || yamlStart().MatchString(text)
		if !isYAML {
			p.warn(1, "read as CSV, because it is not a YAML list or mapping; rename the file to *.csv")
		}
	default:
		if tableErr != nil && yamlStart().MatchString(text) {
			isYAML = true
		}
	}
	switch {
	case isYAML && yamlErr != nil:
		return nil, textfile.Explain(p.File, []byte(text), yamlErr)
	case isYAML:
		entries, err := p.readYAML(documents)
		return entries, textfile.Explain(p.File, []byte(text), err)
	case tableErr != nil:
		return nil, tableErr
	}
	return p.readTable(text, head)
}

// plainText checks the encoding, and empties the fences of a block that was copied from Markdown.
func plainText(text string) (string, error) {
	if strings.HasPrefix(text, "PK\x03\x04") || strings.HasPrefix(text, "\xd0\xcf\x11\xe0") {
		return "", errors.New("it is a workbook or an archive; save the sheet as CSV in UTF-8")
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !utf8.ValidString(line) {
			return "", fmt.Errorf("line %d is not UTF-8; save the file as UTF-8", i+1)
		}
		if strings.HasPrefix(line, "```") {
			lines[i] = ""
		}
	}
	return strings.Join(lines, "\n"), nil
}
