package api

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
)

// Marshal returns the JSON of a request or an answer. Text that is not UTF-8 is an
// error: JSON would change it, and two names might become one. Labels are sorted.
func Marshal(v any) ([]byte, error) { return json.Marshal(v, json.Deterministic(true)) }

// Unmarshal reads an answer or an event into v. It ignores unknown fields, because
// newer servers may send more.
func Unmarshal(data []byte, v any) error { return json.Unmarshal(data, v) }

// UnmarshalRequest reads the body of a request into v, which points to a struct. It
// refuses what two readers could understand differently: unknown and repeated
// fields, null, and text that is not UTF-8. Its error is a *FieldError.
func UnmarshalRequest(data []byte, v any) error {
	if err := json.Unmarshal(data, v, json.RejectUnknownMembers(true)); err != nil {
		return newFieldError(data, err)
	}
	if bytes.Contains(data, []byte("null")) {
		return refuseNull(data)
	}
	return nil
}

// FieldPaths returns the paths of all fields in the body of a request, such as "refs[3].mode". They
// tell a zero value that was sent from a field that was left out.
func FieldPaths(body []byte) map[string]bool {
	paths := make(map[string]bool)
	decoder := jsontext.NewDecoder(bytes.NewReader(body))
	for {
		if _, err := decoder.ReadToken(); err != nil {
			return paths
		}
		paths[fieldPath(decoder.StackPointer())] = true
	}
}

// UnmarshalStreamRequests reads a message that a client sends over a stream. The bodies are
// read later, so that a bad body concerns only its own request. Its error is a *FieldError.
func UnmarshalStreamRequests(message []byte) ([]StreamRequest, error) {
	var requests []StreamRequest
	err := json.Unmarshal(message, &requests,
		json.RejectUnknownMembers(true), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return nil, newFieldError(message, err)
	}
	if len(requests) > MaxStreamInFlight {
		return nil, &FieldError{Detail: fmt.Sprintf("has more than %d requests; split the message", MaxStreamInFlight)}
	}
	for i := range requests {
		if id := requests[i].ID; id == 0 || id > maxStreamID {
			return nil, &FieldError{Field: fmt.Sprintf("[%d]", i), Detail: "has no id; give each request one from 1 to 2^53-1"}
		}
	}
	return requests, nil
}

// FieldError says what is wrong with one field of a request.
type FieldError struct {
	// Field is the path of the field, such as "refs[3].mode". It is empty if the
	// error concerns the whole body.
	Field string
	// Detail continues a sentence that begins with the field's name.
	Detail string
}

// Error returns the sentence.
func (e *FieldError) Error() string {
	if e.Field == "" {
		return "the body " + e.Detail
	}
	return "field " + strconv.Quote(e.Field) + " " + e.Detail
}

// refuseNull returns an error if a value in data, which is valid JSON, is null. The
// json package takes null for the zero value of any type.
func refuseNull(data []byte) error {
	decoder := jsontext.NewDecoder(bytes.NewReader(data))
	for {
		token, err := decoder.ReadToken()
		if err != nil {
			return nil // the end of the data
		}
		if token.Kind() == 'n' {
			return &FieldError{Field: fieldPath(decoder.StackPointer()), Detail: "is null; send a value or leave it out"}
		}
	}
}

// newFieldError translates an error of the json package.
func newFieldError(data []byte, err error) *FieldError {
	if semantic, ok := errors.AsType[*json.SemanticError](err); ok {
		return &FieldError{Field: fieldPath(semantic.JSONPointer), Detail: valueDetail(semantic)}
	}
	syntactic, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok {
		return &FieldError{Detail: "cannot be read: " + err.Error()}
	}
	e := &FieldError{Field: fieldPath(syntactic.JSONPointer)}
	switch {
	case len(bytes.TrimSpace(data)) == 0:
		e.Detail = "is empty; send a JSON object"
	case errors.Is(err, jsontext.ErrDuplicateName):
		e.Detail = "appears twice; send it once"
	case errors.Is(err, io.ErrUnexpectedEOF):
		e.Detail = "is cut off; send the whole JSON value"
	default:
		e.Detail = fmt.Sprintf("is not valid JSON: %v at byte %d; correct it", syntactic.Err, syntactic.ByteOffset)
	}
	return e
}

// valueDetail says what is wrong with a value that is valid JSON.
func valueDetail(e *json.SemanticError) string {
	switch {
	case errors.Is(e.Err, json.ErrUnknownName):
		return "is unknown; leave it out or correct its name"
	case errors.Is(e.Err, ErrBadDuration):
		return e.Err.Error()
	case len(e.JSONValue) > 0 && e.JSONKind == '0':
		return fmt.Sprintf("is %.32s; send a whole number that is not negative and not too large", e.JSONValue)
	}
	return "must be " + jsonType(e.GoType) + " and is " + kindNames[e.JSONKind]
}

var kindNames = map[jsontext.Kind]string{
	'n': "null", 't': "a boolean", 'f': "a boolean", '"': "a string", '0': "a number", '{': "an object", '[': "an array",
}

// jsonType names the JSON type that a Go type is read from.
func jsonType(t reflect.Type) string {
	if t == reflect.TypeFor[Duration]() {
		return `a duration string such as "250ms"`
	}
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "a boolean"
	case reflect.Struct:
		return "an object"
	case reflect.Slice:
		return "an array"
	}
	return "a whole number"
}

// fieldPath writes a JSON pointer as people write paths: "/refs/3/mode" is
// "refs[3].mode".
func fieldPath(p jsontext.Pointer) string {
	var path strings.Builder
	for token := range p.Tokens() {
		switch _, err := strconv.ParseUint(token, 10, 32); {
		case err == nil:
			path.WriteString("[" + token + "]")
			continue
		case path.Len() > 0:
			path.WriteByte('.')
		}
		path.WriteString(token)
	}
	return path.String()
}
