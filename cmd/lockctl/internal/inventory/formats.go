package inventory

import (
	"path/filepath"
	"strings"

	"lockd/cmd/lockctl/internal/lazyregexp"
)

// yamlStart matches a text whose first line, after comments, looks like YAML or JSON.
var yamlStart = lazyregexp.New(`^(\s*#.*\n)*\s*(---|- |\{|\[\s*[{"]|[^\s,;|#]+:\s)`)

// entries reads text in the format of the file's extension. The content decides only if the extension is unknown,
// or cannot be right.
func (p *parser) entries(text string) ([]entry, error) {
	text = withoutFences(text)
	if strings.TrimSpace(text) == "" {
		return nil, nil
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
		return nil, yamlErr
	case isYAML:
		return p.readYAML(documents)
	case tableErr != nil:
		return nil, tableErr
	}
	return p.readTable(text, head)
}

// withoutFences empties the fences of a block that was copied from Markdown.
func withoutFences(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "```") {
			lines[i] = ""
		}
	}
	return strings.Join(lines, "\n")
}
