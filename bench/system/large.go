package system

import "context"

// A View is one of the queries that people and the web page make.
type View string

const (
	// ViewName shows one lock, ViewRun the locks of its holder, and ViewTree the locks beside it.
	ViewName View = "name"
	ViewRun  View = "run"
	ViewTree View = "tree"
	// ViewPage lists the page of locks that follows a lock.
	ViewPage View = "page"
	// ViewOverview is the first screen of the web page, ViewFolders its tree, and ViewSearch its search.
	ViewOverview View = "overview"
	ViewFolders  View = "folders"
	ViewSearch   View = "search"
	ViewStatus   View = "status"
	ViewMetrics  View = "metrics"
)

// A Viewer is a Client that can make the query of each View.
type Viewer interface {
	// View makes a query about a hold, whose lock is a reference of three segments. It returns an
	// error if the response should name the lock and does not.
	View(ctx context.Context, view View, about Hold) error
}

// A Pauser is a Service whose followers can fall behind and be sent a snapshot.
type Pauser interface {
	Snapshotter
	// Pause suspends the process of a node, and Resume lets it continue.
	Pause(node int) error
	Resume(node int) error
	// Installed returns how many snapshots of a leader the node has installed.
	Installed(node int) (int, error)
}
