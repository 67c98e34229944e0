package httpapitest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"lockd/api"
)

// ErrMismatch is in every error of Check.
var ErrMismatch = errors.New("the exchange is not as openapi.yaml says")

// Checker checks requests and answers. It is safe for concurrent use.
type Checker struct {
	operations []*operation
	// schemas has the compiled schemas by their place in openapi.yaml.
	schemas map[string]*jsonschema.Schema
}

// New returns a Checker for openapi.yaml. It returns an error if openapi.yaml itself is
// invalid.
func New() (*Checker, error) {
	c := &Checker{schemas: make(map[string]*jsonschema.Schema)}
	return c, c.read(api.OpenAPI())
}

// Check returns an error that says how an answer differs from openapi.yaml. sent is the
// request's body. Check reads the answer's body and replaces it, so that the
// caller can read it again. It checks a request only if the server accepted it,
// because many tests send bad ones.
func (c *Checker) Check(request *http.Request, sent []byte, answer *http.Response) error {
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return fmt.Errorf("%w: the answer's body: %w", ErrMismatch, err)
	}
	answer.Body = io.NopCloser(bytes.NewReader(body))
	if request.Method == http.MethodHead {
		return nil
	}
	if answer.StatusCode == http.StatusNotFound || answer.StatusCode == http.StatusMethodNotAllowed {
		if done, err := checkUnlisted(answer, body); done {
			return err
		}
	}
	o := c.find(request)
	if o == nil {
		return fmt.Errorf("%w: %s %s is not described", ErrMismatch, request.Method, request.URL)
	}
	if err := c.checkAnswer(o, answer, body); err != nil {
		return fmt.Errorf("%w: %s %s: %d: %w\n%s", ErrMismatch, request.Method, request.URL, answer.StatusCode, err, body)
	}
	if answer.StatusCode >= 400 && answer.StatusCode != http.StatusConflict {
		return nil
	}
	if err := c.checkRequest(o, request, sent); err != nil {
		return fmt.Errorf("%w: %s %s: the request: %w\n%s", ErrMismatch, request.Method, request.URL, err, sent)
	}
	return nil
}

// find returns the operation whose path matches the request's and has the most literal segments.
func (c *Checker) find(request *http.Request) (best *operation) {
	for _, o := range c.operations {
		takes := request.Method == o.method || o.Alias != "" && request.Method == o.Alias
		if takes && o.path.MatchString(request.URL.EscapedPath()) && (best == nil || o.literals > best.literals) {
			best = o
		}
	}
	return best
}

func (c *Checker) checkAnswer(o *operation, answer *http.Response, body []byte) error {
	described, ok := o.Responses[strconv.Itoa(answer.StatusCode)]
	if !ok {
		return errors.New("the status is not declared")
	}
	for name, header := range described.Headers {
		if err := c.checkValues(name, header, answer.Header.Values(name)); err != nil {
			return err
		}
	}
	if len(described.Content) == 0 {
		return nil
	}
	mediaType, _, err := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	content, ok := described.Content[mediaType]
	switch {
	case err != nil || !ok:
		return fmt.Errorf("the Content-Type %q is not declared", answer.Header.Get("Content-Type"))
	case !strings.HasSuffix(mediaType, "json"):
		return nil
	}
	return checkJSON(c.schemas[content.Schema], body)
}

func (c *Checker) checkRequest(o *operation, request *http.Request, sent []byte) error {
	query := request.URL.Query()
	for _, parameter := range o.Parameters {
		var err error
		switch parameter.In {
		case "query":
			err = c.checkValues(parameter.Name, parameter, query[parameter.Name])
			query.Del(parameter.Name)
		case "header":
			err = c.checkValues(parameter.Name, parameter, request.Header.Values(parameter.Name))
		}
		if err != nil {
			return err
		}
	}
	if len(query) > 0 {
		return fmt.Errorf("the query %q is not declared", query.Encode())
	}
	if len(sent) == 0 {
		return nil
	}
	for _, content := range o.RequestBody.Content {
		return checkJSON(c.schemas[content.Schema], sent)
	}
	return errors.New("no body is declared")
}

// checkValues says whether the values of a parameter or header may be so.
func (c *Checker) checkValues(name string, v value, values []string) error {
	if len(values) == 0 && v.Required {
		return fmt.Errorf("%s is missing", name)
	}
	for _, text := range values {
		var parsed any = text
		switch types := c.schemas[v.Schema].Types.ToStrings(); {
		case slices.Contains(types, "integer"):
			parsed = json.Number(text)
		case slices.Contains(types, "array"): // each item repeats the parameter
			parsed = []any{text}
		}
		if err := c.schemas[v.Schema].Validate(parsed); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func checkJSON(schema *jsonschema.Schema, body []byte) error {
	parsed, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(parsed)
}

// checkUnlisted checks the problems of unknown paths and methods, which openapi.yaml cannot
// list. It returns false for other answers.
func checkUnlisted(answer *http.Response, body []byte) (bool, error) {
	var p api.Problem
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&p); err != nil {
		return true, fmt.Errorf("%w: %w: %s", ErrMismatch, err, body)
	}
	if !slices.Contains([]api.Code{api.CodeNotFound, api.CodeMethodNotAllowed}, p.Code) {
		return false, nil
	}
	want := api.NewProblem(p.Code, p.Detail)
	switch {
	case p.Title != want.Title || p.Status != answer.StatusCode || p.Status != want.Status || p.Type != want.Type || p.Detail == "":
		return true, fmt.Errorf("%w: %s", ErrMismatch, body)
	case answer.Header.Get("Content-Type") != api.ContentProblem:
		return true, fmt.Errorf("%w: Content-Type %q", ErrMismatch, answer.Header.Get("Content-Type"))
	case p.Code == api.CodeMethodNotAllowed && answer.Header.Get("Allow") == "":
		return true, fmt.Errorf("%w: no Allow", ErrMismatch)
	}
	return true, nil
}
