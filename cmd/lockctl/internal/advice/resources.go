package advice

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/render"
)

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
// to a new name.
func SayWhatRemovalLoses(out *render.Printer, x api.Resource) {
	name := render.Name(x.Ref)
	if x.Expect != 0 {
		out.Say("warning: removing %s also removes its --expect %s", name, render.Expect(x.Expect))
	}
	if x.Failing {
		out.Say("warning: removing %s also removes the count of its %d failures in a row", name, x.Failures)
	}
	const stays = "warning: %s. That stays with the name: under another one, the device is back in service"
	if i := slices.IndexFunc(x.Freezes, func(f api.Freeze) bool { return f.Ref == x.Ref }); i >= 0 {
		out.Say(stays, render.Freeze(x.Freezes[i]))
	} else if i := slices.IndexFunc(x.Holders, func(h api.NamedHold) bool { return h.Ref == x.Ref }); i >= 0 {
		out.Say(stays, render.Conflict(name, []api.Hold{x.Holders[i].Hold}))
	}
}

// SayIfNested says if one resource is below another, and one of the two is new. Locks without --tree do not
// exclude each other there.
func SayIfNested(out *render.Printer, isResource map[string]bool, isNew func(ref string) bool) {
	var examples []string
	for _, ref := range slices.Sorted(maps.Keys(isResource)) {
		for above := path.Dir(ref); isResource[ref] && above != "."; above = path.Dir(above) {
			if isResource[above] && (isNew(ref) || isNew(above)) {
				examples = append(examples, render.Name(ref)+" is below the resource "+render.Name(above))
				break
			}
		}
	}
	if len(examples) == 0 {
		return
	}
	text := examples[0] + ", so two jobs can get both at once. A job that needs the upper one with everything " +
		"below it must lock it by name with --tree, not with --where or --select"
	if more := len(examples) - 1; more > 0 {
		text += fmt.Sprintf(". Other resources that are below one: %d", more)
	}
	out.Say("%s", text)
}
