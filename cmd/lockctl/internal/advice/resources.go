package advice

import (
	"regexp"
	"slices"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/render"
)

// WordCondition names the form of --where that needs level 4.
const WordCondition = "--where LABEL~=WORD"

// wordAsLabel matches how lockd 0.3.0 refuses that form.
var wordAsLabel = regexp.MustCompile(`^field "where" cannot be used: the label "[a-z][a-z0-9._-]*~"`)

func lacksWordConditions(p *api.Problem) bool {
	return (p.Field == "where" && p.Level == 4) || wordAsLabel.MatchString(p.Detail)
}

// SayIfNearlyExcluded warns if a resource has met a condition LABEL!=VALUE that was probably meant to exclude it.
func SayIfNearlyExcluded(out *render.Printer, ref string, labels api.Labels, conditions []string) {
	wordsOf := func(text string) []string {
		return strings.Fields(strings.ReplaceAll(strings.ToLower(text), ",", " "))
	}
	for _, condition := range conditions {
		key, excluded, _ := strings.Cut(condition, "=")
		key, isNegated := strings.CutSuffix(key, "!")
		value, reason := labels[key], ""
		switch {
		case !isNegated, value == excluded:
			continue
		case strings.EqualFold(value, excluded):
			reason = "upper and lower case differ"
		case slices.Contains(wordsOf(value), strings.ToLower(excluded)),
			slices.Contains(strings.Split(excluded, ","), value) && value != "":
			reason = "!= compares the whole value"
		default:
			continue
		}
		out.Say("warning: %s has %s=%s and still meets %s, because %s; to exclude it, add --where %s",
			render.Name(ref), key, value, condition, reason, render.Pasteable(key+"!="+value))
	}
}

// SayWhatRemovalLoses warns if the removed resource x is held, frozen or monitored. None of that follows a device
// to a new name, which may be among added.
func SayWhatRemovalLoses(out *render.Printer, x api.Resource, added []api.Resource) {
	name := render.Name(x.Ref)
	if x.Expect != 0 {
		out.Say("warning: removing %s also removes its --expect %s", name, render.Expect(x.Expect))
	}
	if x.Failing {
		out.Say("warning: removing %s also removes the count of its %d failures in a row", name, x.Failures)
	}
	next := mostSimilar(x, added)
	var reasons []string
	for _, f := range x.Freezes {
		if !strings.HasPrefix(next, f.Ref+"/") {
			reasons = append(reasons, "frozen: "+f.Reason)
		}
	}
	for _, h := range x.Holders {
		if h.Scope != api.Tree || !strings.HasPrefix(next, h.Ref+"/") {
			reasons = append(reasons, "held by "+render.Hold(h.Hold))
		}
	}
	if reasons == nil {
		return
	}
	out.Say("warning: %s is %s", name, reasons[0])
	if next == "" {
		out.Say("that stays with the name; under another name, the device is back in service")
		return
	}
	out.Say("that stays with the old name; if %s is the same device, it is back in service unless you run: "+
		"lockctl freeze %s --reason renamed", render.Name(next), render.Pasteable(next))
}

// mostSimilar returns the one of others that shares most labels with x, or "" if there are no others.
func mostSimilar(x api.Resource, others []api.Resource) (ref string) {
	most := -1
	for _, other := range others {
		shared := 0
		for key, value := range x.Labels {
			if other.Labels[key] == value {
				shared++
			}
		}
		if shared > most {
			ref, most = other.Ref, shared
		}
	}
	return ref
}
