package tooold

import (
	"strings"

	"lockd/api"
)

// UnknownField returns the field of the body that the node does not know, or "". If the client misspells
// no field, the node is older than the client.
func UnknownField(p *api.Problem) string {
	return wordInDetail(p, `field "`, `" is unknown; leave it out`)
}

// FieldAboveLevel returns the field that the cluster refuses until its upgrade is finished, or "". For an
// old node, the result may be a word that is no field, so compare it with those that were sent.
func FieldAboveLevel(p *api.Problem) string {
	if p.Level != 0 {
		return p.Field
	}
	return wordInDetail(p, "invalid command: ", " needs level ")
}

// Lacks reports whether the node or the cluster has refused a request because it is too old for field.
func Lacks(p *api.Problem, field string) bool {
	return UnknownField(p) == field || FieldAboveLevel(p) == field
}

// wordInDetail returns the text between before and after in the detail of an invalid request, or "".
func wordInDetail(p *api.Problem, before, after string) string {
	rest, hasBefore := strings.CutPrefix(p.Detail, before)
	word, _, hasAfter := strings.Cut(rest, after)
	if p.Code != api.CodeInvalidRequest || !hasBefore || !hasAfter {
		return ""
	}
	return word
}

// LacksLimits reports whether the node or the cluster has refused an acquire of references because it is too old
// for limit. Version 0.2.0 does not name the field, so the acquire must have no other field of level 2.
func LacksLimits(p *api.Problem) bool { return Lacks(p, "limit") || FieldAboveLevel(p) == "it" }

// LacksLongWaits reports whether the node or the cluster has refused a wait because it allows only 24 hours.
func LacksLongWaits(p *api.Problem) bool {
	return FieldAboveLevel(p) == "wait" ||
		wordInDetail(p, `field "wait" is `, "; send a value from 0s to 24h0m0s") != ""
}
