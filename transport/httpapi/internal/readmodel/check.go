package readmodel

import (
	"fmt"

	"lockd/api"
	"lockd/gate"
)

// checked returns api.Checked if token belongs to a hold on name, and otherwise a problem.
func checked(view *gate.View, name gate.Name, token uint64) any {
	valid, current := view.Valid(name, token)
	highest := view.Counters().Token
	if valid {
		return api.Checked{Valid: true, Current: current, Highest: highest}
	}
	p := api.NewProblem(api.CodeNotHeld, fmt.Sprintf("no hold on %s has the token %d, so stop the work that uses it "+
		`(before 0.10.0, this was status 200 with "valid": false)`, name.Text, token))
	p.Result, p.Current, p.Highest = api.NotHeld, current, highest
	if name.Kind == gate.Key {
		p.Key = name.Text
	} else {
		p.Refs = []string{name.Text}
	}
	return p
}
