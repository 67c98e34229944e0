package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/api"
	"lockd/gate"
	"lockd/internal/usertoken"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

// tokenPattern finds an API token that a client has sent in place of a name.
var tokenPattern = regexp.MustCompile(usertoken.Prefix + `[\w-]{32,}`)

// denialLog logs the requests that are refused as unauthenticated or forbidden. It is safe for concurrent use.
//
// The logger merges warnings that have the same message. So the message names the client, to keep one client from
// hiding another, and denialLog limits the number of different messages.
type denialLog struct {
	logger hclog.Logger
	// Callers without a known token have their own budget, so that a scan from many addresses hides no user.
	users, strangers messageBudget
}

// record logs response if it is a denial. It takes the route and not the URL, which may contain a secret.
func (d *denialLog) record(who admission.Client, route string, response operation.Response) {
	if response.Status != http.StatusUnauthorized && response.Status != http.StatusForbidden {
		return
	}
	p, isDecoded := response.Body.(*api.Problem)
	if !isDecoded { // the response to a query is JSON already
		p = new(api.Problem)
		_ = api.Unmarshal(operation.Marshal(response.Body), p) // the line is useful without a detail, too
	}
	budget := &d.users
	if who.User == gate.Nobody {
		budget = &d.strangers
	}
	user, address := problem.UserName(who.User), cmp.Or(who.Address, "socket")
	client := user + " at " + cmp.Or(who.Network(), address)
	message := budget.admit(client, fmt.Sprintf("denied %s to %s at %s", route, user, address),
		"denied more requests to "+client, "denied requests to more clients")
	d.logger.Warn(message, "user", user, "address", address, "route", route, "code", string(p.Code),
		"detail", tokenPattern.ReplaceAllString(p.Detail, "[token]"))
}

// messageBudget limits the different messages in each denialWindow. The zero value is ready for use.
type messageBudget struct {
	mu       sync.Mutex
	resetAt  time.Time
	byClient map[string][]string
	total    int
}

// admit returns message, or ofClient if the client's budget is spent, or ofAll if the whole budget is.
func (b *messageBudget) admit(client, message, ofClient, ofAll string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now := time.Now(); !now.Before(b.resetAt) {
		b.resetAt = now.Add(denialWindow)
		b.byClient, b.total = make(map[string][]string), 0
	}
	admitted := b.byClient[client]
	if len(admitted) >= maxClientDenials && !slices.Contains(admitted, message) {
		message = ofClient
	}
	if slices.Contains(admitted, message) {
		return message
	}
	if b.total >= maxDenials {
		return ofAll
	}
	b.byClient[client] = append(admitted, message)
	b.total++
	return message
}
