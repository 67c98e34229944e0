package httpapi_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"lockd/api"
)

// This file derives requests for any route from openapi.yaml.

// apiDescription is the part of openapi.yaml that describes requests.
type apiDescription struct {
	Paths map[string]map[string]struct {
		Parameters  []apiParameter
		RequestBody apiBody `yaml:"requestBody"`
	}
	Components struct {
		Parameters    map[string]apiParameter
		Schemas       map[string]apiSchema
		RequestBodies map[string]apiBody `yaml:"requestBodies"`
	}
}

type apiParameter struct {
	Ref      string `yaml:"$ref"`
	Name, In string
	Required bool
	Schema   apiSchema
}

type apiBody struct {
	Ref     string `yaml:"$ref"`
	Content map[string]struct{ Schema apiSchema }
}

type apiSchema struct {
	Ref        string `yaml:"$ref"`
	Type       any
	Enum       []any
	Required   []string
	Properties map[string]apiSchema
	AllOf      []apiSchema `yaml:"allOf"`
}

func readDescription(t *testing.T) *apiDescription {
	d := new(apiDescription)
	if err := yaml.Unmarshal(api.OpenAPI(), d); err != nil {
		t.Fatal(err)
	}
	return d
}

// follow returns the component that ref names, or part if ref is empty.
func follow[T any](part T, ref string, components map[string]T) T {
	if ref == "" {
		return part
	}
	return components[ref[strings.LastIndexByte(ref, '/')+1:]]
}

// inputs returns the parameters of an operation, and the fields of its body as parameters in "body".
func (d *apiDescription) inputs(t *testing.T, method, path string) (inputs []apiParameter) {
	operation, found := d.Paths[path][strings.ToLower(method)]
	if !found {
		t.Fatalf("openapi.yaml lacks %s %s", method, path)
	}
	for _, p := range operation.Parameters {
		inputs = append(inputs, follow(p, p.Ref, d.Components.Parameters))
	}
	body := follow(operation.RequestBody, operation.RequestBody.Ref, d.Components.RequestBodies)
	for _, content := range body.Content {
		inputs = append(inputs, d.fields(content.Schema)...)
	}
	return inputs
}

func (d *apiDescription) fields(s apiSchema) (fields []apiParameter) {
	s = follow(s, s.Ref, d.Components.Schemas)
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		fields = append(fields, apiParameter{
			Name: name, In: "body", Required: slices.Contains(s.Required, name), Schema: s.Properties[name],
		})
	}
	for _, part := range s.AllOf {
		fields = append(fields, d.fields(part)...)
	}
	return fields
}

// samples holds the values to try, by the name of an input. A text without an entry gets those of "ref".
type samples map[string][]any

func (d *apiDescription) values(input apiParameter, known samples) []any {
	s := follow(input.Schema, input.Schema.Ref, d.Components.Schemas)
	switch {
	case s.Enum != nil:
		return s.Enum
	case s.Type == "boolean":
		return []any{true}
	case s.Type == "integer":
		return []any{1}
	case s.Type == "array" && input.In == "body": // a query gets one item at a time
		return []any{append([]any{}, known[input.Name]...)}
	case known[input.Name] != nil:
		return known[input.Name]
	case s.Type == "object":
		return []any{map[string]any{}}
	case strings.HasSuffix(input.Schema.Ref, "Duration"):
		return []any{"1h"}
	}
	return known["ref"]
}

// argument is a value for an input.
type argument struct {
	name, in string
	value    any
}

// probe is one request. The fields of its header come in pairs.
type probe struct {
	method, path, body string
	header             []string
}

// probes returns requests for a route, with every value of each input and every pair of values. Bodies
// have many fields, so a pair in a body includes the key or the reference.
func (d *apiDescription) probes(t *testing.T, route string, known samples) []probe {
	method, path, _ := strings.Cut(strings.ReplaceAll(route, "...", ""), " ")
	var required, choices []argument
	for _, input := range d.inputs(t, method, path) {
		for i, value := range d.values(input, known) {
			if input.Required && i == 0 {
				required = append(required, argument{input.Name, input.In, value})
			} else {
				choices = append(choices, argument{input.Name, input.In, value})
			}
		}
	}
	with := func(more ...argument) probe { return newProbe(method, path, slices.Concat(required, more)) }
	isOption := func(a argument) bool { return a.in == "body" && a.name != "key" && a.name != "ref" }
	list := []probe{with()}
	for i, a := range choices {
		list = append(list, with(a))
		for _, b := range choices[:i] {
			areOptions := isOption(a) && isOption(b)
			if a.name != b.name && !areOptions {
				list = append(list, with(a, b))
			}
		}
	}
	return list
}

// newProbe builds a request. The last argument for an input counts.
func newProbe(method, path string, arguments []argument) probe {
	p := probe{method: method, path: path}
	query, body := url.Values{}, map[string]any{}
	for _, a := range arguments {
		text := fmt.Sprint(a.value)
		switch a.in {
		case "path": // a route has at most one wildcard
			p.path = strings.Replace(path, "{"+a.name+"}", text, 1)
		case "query":
			query.Set(a.name, text)
		case "header":
			p.header = append(p.header, a.name, text)
		case "body":
			body[a.name] = a.value
		}
	}
	if len(query) > 0 {
		p.path += "?" + query.Encode()
	}
	if len(body) > 0 {
		text, _ := json.Marshal(body)
		p.body = string(text)
	}
	return p
}
