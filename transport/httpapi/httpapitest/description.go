package httpapitest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"
)

// operation is what the description says of one method of one path.
type operation struct {
	// path matches the paths of requests, and literals counts its segments that are no parameter. A
	// parameter may contain slashes, as names do.
	path     *regexp.Regexp
	literals int
	method   string
	// Alias is another method that means the same. It may be empty.
	Alias       string `json:"x-method-alias"`
	RequestBody message
	Parameters  []value
	// Responses has the declared answers by status, such as "200".
	Responses map[string]message
}

// message is the declared body of a request, or one declared answer.
type message struct {
	Headers map[string]value
	// Content describes the body by media type.
	Content map[string]value
}

// value is a declared parameter, header or body.
type value struct {
	Name, In string
	Required bool
	// Schema is a key of Checker.schemas.
	Schema string
}

// documentURL names the description for the compiler, which never fetches it. The compiler would
// resolve a relative URL against the working directory, without escaping spaces.
const documentURL = "file:///openapi.json"

var quotedParameter = regexp.MustCompile(`\\\{[^/]*\\\}`)

// read reads an OpenAPI 3.1 document, whose schemas are JSON Schema.
func (c *Checker) read(description []byte) error {
	var document map[string]any
	if err := yaml.Unmarshal(description, &document); err != nil {
		return err
	}
	closeObjects(document)
	text, err := json.Marshal(document)
	if err != nil {
		return err
	}
	resource, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return err
	}
	r := &reader{document: document, compiler: jsonschema.NewCompiler(), schemas: c.schemas}
	r.compiler.AssertFormat()
	r.err = r.compiler.AddResource(documentURL, resource)
	var paths map[string]map[string]json.RawMessage
	text, err = json.Marshal(r.expand(document["paths"], "#/paths"))
	err = cmp.Or(r.err, err, json.Unmarshal(text, &paths))
	for path, item := range paths {
		pattern := regexp.MustCompile("^" + quotedParameter.ReplaceAllString(regexp.QuoteMeta(path), ".*") + "$")
		literals := strings.Count(path, "/") - strings.Count(path, "{")
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete, http.MethodPut} {
			if declared := item[strings.ToLower(method)]; declared != nil {
				o := &operation{method: method, path: pattern, literals: literals}
				c.operations, err = append(c.operations, o), cmp.Or(err, json.Unmarshal(declared, o))
			}
		}
	}
	return err
}

// reader follows the references of a document and compiles its schemas. The first error stays.
type reader struct {
	document map[string]any
	compiler *jsonschema.Compiler
	schemas  map[string]*jsonschema.Schema
	err      error
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1", "{", "%7B", "}", "%7D")

// expand returns a copy of the part of the document at pointer. In the copy, each reference is
// replaced with its target, and each schema with its key in r.schemas.
func (r *reader) expand(part any, pointer string) any {
	object, _ := part.(map[string]any)
	if reference, ok := object["$ref"].(string); ok {
		return r.expand(r.resolve(reference), reference)
	}
	if strings.HasSuffix(pointer, "/schema") || strings.HasPrefix(pointer, "#/components/schemas/") {
		compiled, err := r.compiler.Compile(documentURL + pointer)
		r.schemas[pointer], r.err = compiled, cmp.Or(r.err, err)
		return pointer
	}
	switch part := part.(type) {
	case []any:
		list := make([]any, len(part))
		for i := range part {
			list[i] = r.expand(part[i], pointer+"/"+strconv.Itoa(i))
		}
		return list
	case map[string]any:
		object = make(map[string]any)
		for name, member := range part {
			object[name] = r.expand(member, pointer+"/"+pointerEscapes.Replace(name))
		}
		return object
	}
	return part
}

func (r *reader) resolve(reference string) (part any) {
	part = r.document
	for name := range strings.SplitSeq(strings.TrimPrefix(reference, "#/"), "/") {
		object, _ := part.(map[string]any)
		part = object[name]
	}
	if part == nil {
		r.err = cmp.Or(r.err, fmt.Errorf("%s: there is no such part", reference))
	}
	return part
}
