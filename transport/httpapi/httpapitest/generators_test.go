package httpapitest_test

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"lockd/api"
)

// object is a mapping of openapi.yaml.
type object = map[string]any

// forEachProperty calls visit for each property in openapi.yaml, with the schema that it refers to.
func forEachProperty(t *testing.T, visit func(place, name string, schema object)) {
	var document object
	if err := yaml.Unmarshal(api.OpenAPI(), &document); err != nil {
		t.Fatal(err)
	}
	schemas := document["components"].(object)["schemas"].(object)
	resolve := func(schema object) object {
		if ref, ok := schema["$ref"].(string); ok {
			return schemas[path.Base(ref)].(object)
		}
		return schema
	}
	var walk func(place string, value any)
	walk = func(place string, value any) {
		switch value := value.(type) {
		case []any:
			for i, element := range value {
				walk(fmt.Sprint(place, "/", i), element)
			}
		case object:
			for name, member := range value {
				if strings.HasSuffix(place, "/properties") {
					schema := resolve(member.(object))
					if items, ok := schema["items"].(object); ok {
						schema = resolve(items)
					}
					visit(place+"/"+name, name, schema)
				}
				walk(place+"/"+name, member)
			}
		}
	}
	walk("#", document)
}

// Without a format, generators choose 32 bits.
func TestEachNumberOf64BitsHasItsFormat(t *testing.T) {
	field := regexp.MustCompile("\\bu?int64 +`json:\"(\\w+)")
	wide := map[string]bool{"pid": true} // a uint32 does not fit an int32
	sources, _ := filepath.Glob("../../../api/*.go")
	for _, name := range sources {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range field.FindAllSubmatch(source, -1) {
			wide[string(match[1])] = true
		}
	}
	if !wide["token"] {
		t.Fatalf("found only these fields: %v", wide)
	}
	forEachProperty(t, func(place, name string, schema object) {
		if schema["type"] == "integer" && wide[name] && schema["format"] != "int64" {
			t.Errorf("%s lacks format: int64", place)
		}
		if schema["type"] == "number" && schema["format"] != "double" {
			t.Errorf("%s lacks format: double", place)
		}
	})
}

// openapi-typescript makes a property with a default required, and other generators send it unasked.
func TestNoPropertyHasADefault(t *testing.T) {
	forEachProperty(t, func(place, _ string, schema object) {
		if _, found := schema["default"]; found {
			t.Errorf("%s has a default; name it in the description", place)
		}
	})
}

// NSwag makes an empty class of such a schema.
func TestNoSchemaWithPropertiesHasOneOf(t *testing.T) {
	var document struct {
		Components struct{ Schemas map[string]object }
	}
	if err := yaml.Unmarshal(api.OpenAPI(), &document); err != nil {
		t.Fatal(err)
	}
	for name, schema := range document.Components.Schemas {
		if schema["properties"] != nil && schema["oneOf"] != nil {
			t.Errorf("%s has oneOf; move it into allOf", name)
		}
	}
}

// A client that validates responses must survive a later release's new field.
func TestNoSchemaOfAResponseIsClosed(t *testing.T) {
	var document object
	if err := yaml.Unmarshal(api.OpenAPI(), &document); err != nil {
		t.Fatal(err)
	}
	seen := make(map[string]bool)
	var walk func(place string, value any)
	walk = func(place string, value any) {
		switch value := value.(type) {
		case []any:
			for _, element := range value {
				walk(place, element)
			}
		case object:
			if value["additionalProperties"] == false || value["unevaluatedProperties"] == false {
				t.Errorf("%s is closed", place)
			}
			if ref, ok := value["$ref"].(string); ok && !seen[ref] {
				seen[ref] = true
				walk(ref, document["components"].(object)[path.Base(path.Dir(ref))].(object)[path.Base(ref)])
			}
			for name, member := range value {
				if name != "requestBody" {
					walk(place+"/"+name, member)
				}
			}
		}
	}
	walk("#/paths", document["paths"])
	walk("#", object{"$ref": "#/components/schemas/StreamMessage"})
	if !seen["#/components/schemas/LockGrant"] {
		t.Errorf("found only these parts: %v", seen)
	}
}
