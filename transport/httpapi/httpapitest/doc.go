// Package httpapitest checks requests and their answers against openapi.yaml, for tests
// that use the HTTP API.
//
// The check closes every object in openapi.yaml. So it fails if an answer has an unknown
// field, lacks a required field or header, or has a status that is not listed. Then either
// the server or the description is wrong.
package httpapitest
