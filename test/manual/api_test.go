package manual

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"lockd/api"
	"lockd/test/real"
)

// meanings returns, by value, what the comment of each string constant in file says after "NAME: ".
func meanings(t *testing.T, file string) func(value string) string {
	parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(real.Root(), file), nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	found := make(map[string]string)
	for node := range ast.Preorder(parsed) {
		if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
			literal, isLiteral := spec.Values[0].(*ast.BasicLit)
			if text, has := strings.CutPrefix(spec.Doc.Text(), spec.Names[0].Name+": "); has && isLiteral {
				found[strings.Trim(literal.Value, `"`)] = strings.Join(strings.Fields(text), " ")
			}
		}
	}
	return func(value string) string {
		if found[value] == "" {
			t.Errorf("%s: the constant for %q needs a comment that begins with its name and a colon", file, value)
		}
		return found[value]
	}
}

func TestReferenceOfErrors(t *testing.T) {
	meaning := meanings(t, "api/problem.go")
	codes := api.Codes()
	slices.SortFunc(codes, func(a, b api.Code) int { return cmp.Or(a.Status()-b.Status(), cmp.Compare(a, b)) })
	rows := [][]string{{"code", "status", "retryable", "applied", "what it means, and what to do"}}
	for _, code := range codes {
		p := api.NewProblem(code, "")
		rows = append(rows, []string{
			"`" + string(code) + "`", strconv.Itoa(p.Status), map[bool]string{true: "yes", false: "no"}[p.Retryable],
			string(p.Applied), meaning(string(code)),
		})
	}
	Check(t, "errors.md", Table(rows))
}

func TestReferenceOfEvents(t *testing.T) {
	meaning := meanings(t, "api/events.go")
	rows := [][]string{{"kind", "what has happened"}}
	for _, kind := range api.EventKinds {
		rows = append(rows, []string{"`" + string(kind) + "`", meaning(string(kind))})
	}
	Check(t, "events.md", Table(rows))
}

// The tests of httpapi check that openapi.yaml lists exactly the routes of the server.
func TestReferenceOfEndpoints(t *testing.T) {
	var description struct {
		Tags  []struct{ Name, Description string }
		Paths yaml.Node // keeps the order
	}
	if err := yaml.Unmarshal(api.OpenAPI(), &description); err != nil {
		t.Fatal(err)
	}
	byTag := make(map[string][][]string)
	for path := range slices.Chunk(description.Paths.Content, 2) {
		for item := range slices.Chunk(path[1].Content, 2) {
			var operation struct {
				Tags    []string
				Summary string
			}
			if item[1].Kind != yaml.MappingNode {
				continue
			}
			if err := item[1].Decode(&operation); err != nil || len(operation.Tags) != 1 || operation.Summary == "" {
				t.Fatalf("%s %s needs one tag and a summary: %v", item[0].Value, path[0].Value, err)
			}
			line := "`" + strings.ToUpper(item[0].Value) + " " + path[0].Value + "`"
			byTag[operation.Tags[0]] = append(byTag[operation.Tags[0]], []string{line, operation.Summary})
		}
	}
	var page string
	for _, tag := range description.Tags {
		page += "\n## " + strings.ToUpper(tag.Name[:1]) + tag.Name[1:] + "\n\n" + tag.Description + ".\n" +
			Table(append([][]string{{"request", "what it does"}}, byTag[tag.Name]...))
		delete(byTag, tag.Name)
	}
	if len(byTag) > 0 {
		t.Errorf("openapi.yaml does not describe these tags: %v", byTag)
	}
	Check(t, "endpoints.md", page)
}
