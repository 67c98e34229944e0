package lockd

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path"

	"lockd/bench/system"
)

// View implements system.Viewer. The overviews have the parameters that web/files/list.js sends.
func (u *client) View(ctx context.Context, view system.View, about system.Hold) error {
	tree := path.Dir(about.Lock)
	var target, want string
	switch view {
	case system.ViewName:
		target, want = "/v1/locks?ref="+about.Lock, about.Owner
	case system.ViewRun:
		target, want = "/v1/runs?run_id="+url.QueryEscape(about.Owner), about.Lock
	case system.ViewTree:
		target, want = "/v1/locks?prefix="+tree+"/", tree
	case system.ViewPage:
		target = "/v1/locks?after=" + about.Lock
	case system.ViewOverview:
		target = "/v1/overview?pools=true&limit=100"
	case system.ViewFolders:
		target = "/v1/overview?order=tree&limit=100&prefix=" + path.Dir(tree) + "/"
	case system.ViewSearch:
		target = "/v1/overview?pools=true&limit=100&search=" + about.Lock
	case system.ViewStatus:
		target = "/v1/status"
	case system.ViewMetrics:
		target = "/metrics"
	default:
		panic("lockd: unknown view " + view)
	}
	r, _, err := u.expect(ctx, http.StatusOK, http.MethodGet, target, nil)
	if err != nil {
		return fmt.Errorf("GET %s: %w", target, err)
	}
	if !bytes.Contains(r.body, []byte(want)) {
		return fmt.Errorf("GET %s: the response lacks %s: %.200s", target, want, r.body)
	}
	return nil
}
