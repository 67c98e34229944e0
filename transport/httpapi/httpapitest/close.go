package httpapitest

import "path"

// closeObjects makes the schemas in document refuse a field that they do not describe. openapi.yaml leaves those of
// responses open, for the sake of generated clients. A schema stays open if it is only a part of
// others, or if it says so.
func closeObjects(document map[string]any) {
	components, _ := document["components"].(map[string]any)
	schemas, _ := components["schemas"].(map[string]any)
	isPart := make(map[string]bool)
	for _, schema := range schemas {
		parts, _ := asObject(schema)["allOf"].([]any)
		for _, part := range parts {
			reference, _ := asObject(part)["$ref"].(string)
			isPart[path.Base(reference)] = true
		}
	}
	for name, schema := range schemas {
		closeMembers(asObject(schema))
		if !isPart[name] {
			closeObject(asObject(schema))
		}
	}
}

func closeObject(schema map[string]any) {
	isObject := schema["properties"] != nil || schema["allOf"] != nil
	if isObject && schema["additionalProperties"] == nil {
		schema["unevaluatedProperties"] = false
	}
}

// closeMembers closes the objects that are described inside schema.
func closeMembers(schema map[string]any) {
	members := []any{schema["items"]}
	for _, property := range asObject(schema["properties"]) {
		members = append(members, property)
	}
	for _, member := range members {
		if member := asObject(member); member != nil {
			closeObject(member)
			closeMembers(member)
		}
	}
}

// asObject returns nil if value is not a mapping.
func asObject(value any) map[string]any {
	object, _ := value.(map[string]any)
	return object
}
