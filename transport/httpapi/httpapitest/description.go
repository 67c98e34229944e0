package httpapitest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"
)

// operation is what the description says of one method of one path. Its schemas
// are compiled.
type operation struct {
	// segments are those of the path; one that begins with { stands for any.
	segments []string
	method   string
	// alias is another method that means the same. It may be empty.
	alias string
	// body is nil if a request has none.
	body       *jsonschema.Schema
	parameters []value
	// responses has the declared answers by status, such as "200".
	responses map[string]response
}

// response is one declared answer.
type response struct {
	headers []value
	// content has the schema of the body by media type; nil for one without.
	content map[string]*jsonschema.Schema
}

// value is a declared parameter or header.
type value struct {
	name, in string
	required bool
	schema   *jsonschema.Schema
}

// reader reads an OpenAPI 3.1 document, whose schemas are JSON Schema. The first
// error stays.
type reader struct {
	document map[string]any
	compiler *jsonschema.Compiler
	err      error
}

// place is a part of the document, and where it stands.
type place struct {
	value   any
	pointer string
}

func readOperations(description []byte) ([]*operation, error) {
	var document map[string]any
	if err := yaml.Unmarshal(description, &document); err != nil {
		return nil, err
	}
	text, err := json.Marshal(document)
	if err != nil {
		return nil, err
	}
	resource, err := jsonschema.UnmarshalJSON(strings.NewReader(string(text)))
	if err != nil {
		return nil, err
	}
	r := &reader{document: resource.(map[string]any), compiler: jsonschema.NewCompiler()}
	r.compiler.AssertFormat()
	if err := r.compiler.AddResource("openapi.json", resource); err != nil {
		return nil, err
	}
	var all []*operation
	paths := r.child(place{r.document, "#"}, "paths")
	for path := range r.children(paths) {
		item := r.child(paths, path)
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete, http.MethodPut} {
			if declared := r.child(item, strings.ToLower(method)); declared.value != nil {
				o := r.operation(declared)
				o.method, o.segments = method, strings.Split(path, "/")
				o.alias, _ = r.child(declared, "x-method-alias").value.(string)
				all = append(all, o)
			}
		}
	}
	return all, r.err
}

func (r *reader) operation(declared place) *operation {
	o := &operation{responses: make(map[string]response)}
	for _, schema := range r.content(r.child(declared, "requestBody")) {
		o.body = schema
	}
	parameters := r.child(declared, "parameters")
	if list, ok := parameters.value.([]any); ok {
		for i := range list {
			o.parameters = append(o.parameters, r.declaredValue(r.child(parameters, strconv.Itoa(i))))
		}
	}
	responses := r.child(declared, "responses")
	for status := range r.children(responses) {
		one := r.child(responses, status)
		described := response{content: r.content(one)}
		headers := r.child(one, "headers")
		for name := range r.children(headers) {
			header := r.declaredValue(r.child(headers, name))
			header.name = name
			described.headers = append(described.headers, header)
		}
		o.responses[status] = described
	}
	return o
}

func (r *reader) declaredValue(p place) value {
	v := value{schema: r.schema(r.child(p, "schema"))}
	v.name, _ = r.child(p, "name").value.(string)
	v.in, _ = r.child(p, "in").value.(string)
	v.required, _ = r.child(p, "required").value.(bool)
	return v
}

// content compiles the schemas of a request's or an answer's media types.
func (r *reader) content(p place) map[string]*jsonschema.Schema {
	schemas := make(map[string]*jsonschema.Schema)
	content := r.child(p, "content")
	for mediaType := range r.children(content) {
		schemas[mediaType] = r.schema(r.child(r.child(content, mediaType), "schema"))
	}
	return schemas
}

func (r *reader) schema(p place) *jsonschema.Schema {
	if p.value == nil || r.err != nil {
		return nil
	}
	compiled, err := r.compiler.Compile("openapi.json" + p.pointer)
	if err != nil {
		r.err = fmt.Errorf("%s: %w", p.pointer, err)
	}
	return compiled
}

// child is a member of an object or an element of a list. It follows references.
// The zero place has no children.
func (r *reader) child(p place, name string) place {
	var found any
	switch parent := p.value.(type) {
	case map[string]any:
		found = parent[name]
	case []any:
		if i, err := strconv.Atoi(name); err == nil && i < len(parent) {
			found = parent[i]
		}
	}
	if found == nil {
		return place{}
	}
	if object, ok := found.(map[string]any); ok {
		if reference, ok := object["$ref"].(string); ok {
			return r.resolve(reference)
		}
	}
	escaped := strings.NewReplacer("~", "~0", "/", "~1", "{", "%7B", "}", "%7D").Replace(name)
	return place{found, p.pointer + "/" + escaped}
}

func (r *reader) resolve(reference string) place {
	p := place{r.document, "#"}
	for _, name := range strings.Split(strings.TrimPrefix(reference, "#/"), "/") {
		p = r.child(p, name)
	}
	if p.value == nil && r.err == nil {
		r.err = fmt.Errorf("%s: there is no such part", reference)
	}
	return p
}

// children has the names of an object's members.
func (r *reader) children(p place) map[string]any {
	object, _ := p.value.(map[string]any)
	return maps.Clone(object)
}
