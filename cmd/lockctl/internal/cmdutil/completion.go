package cmdutil

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

const (
	// completionTimeout bounds what a press of the tab key may take.
	completionTimeout = 500 * time.Millisecond
	// maxCandidates bounds the names that are offered.
	maxCandidates = 200
)

// A Completion is a command line up to the cursor.
type Completion struct {
	parsed  *cli.Context
	cluster *client.Client
	// current is the part of the last word that has been typed.
	current string
	// offered has the explanation of each word that can stand at the cursor.
	offered map[string]string
}

// offer adds a word, if it begins with what has been typed. Its first explanation counts.
func (c *Completion) offer(word, about string) {
	if _, known := c.offered[word]; !known && word != "" && strings.HasPrefix(word, c.current) {
		c.offered[word] = about
	}
}

// A Completer offers the words that can stand at the cursor, or none if something fails.
type Completer func(context.Context, *Completion)

// flagCandidates complete the values of flags.
var flagCandidates = map[string]Completer{
	"run-id": CompleteRuns, "session": CompleteSessions, "token": completeTokens,
	"output": CompleteWords(render.Formats...), "o": CompleteWords(render.Formats...),
	"kind": CompleteWords(api.EventKinds...), "on-lost": CompleteWords("stop", "continue"),
}

// complete completes subcommands, flags and their values, and arguments. It prints one
// candidate in each line, with a tab before the explanation. If there is none, the
// shell offers files.
func (h *Host) complete(d *Command) cli.BashCompleteFunc {
	return func(c *cli.Context) {
		words := h.Line.Args[:len(h.Line.Args)-1]
		current, previous := words[len(words)-1], words[len(words)-2]
		find := d.Complete
		switch {
		case cmdline.TakesValue(c.Command.Flags, previous):
			find = flagCandidates[strings.TrimLeft(previous, "-")]
		case strings.HasPrefix(current, "-"):
			find = completeFlags
		case len(c.Command.Subcommands) > 0:
			find = completeCommands
		}
		if find == nil {
			return
		}
		h.Out.Format = render.FormatTable // the word at the cursor may be an unfinished --output
		ctx, cancel := context.WithTimeout(c.Context, completionTimeout)
		defer cancel()
		h.Link.command = d
		cluster, err := h.Link.Connect(c.Context, nil)
		if err != nil {
			return
		}
		defer func() { _ = cluster.Close(ctx) }() // it has no session that could fail to end
		offered := make(map[string]string)
		find(ctx, &Completion{c, cluster, current, offered})
		for _, word := range slices.Sorted(maps.Keys(offered))[:min(len(offered), maxCandidates)] {
			fmt.Fprintf(h.Out.Stdout, "%s\t%s\n", render.Printable(word), render.Printable(offered[word]))
		}
	}
}

func completeFlags(_ context.Context, c *Completion) {
	for _, f := range c.parsed.Command.Flags {
		if documented, ok := f.(cli.DocGenerationFlag); ok {
			c.offer("--"+f.Names()[0], strings.ReplaceAll(documented.GetUsage(), "`", ""))
		}
	}
}

func completeCommands(_ context.Context, c *Completion) {
	for _, sub := range c.parsed.Command.VisibleCommands() {
		c.offer(sub.Name, sub.Usage)
	}
}

// CompleteWords completes fixed words.
func CompleteWords[W ~string](words ...W) Completer {
	return func(_ context.Context, c *Completion) {
		for _, w := range words {
			c.offer(string(w), "")
		}
	}
}

// CompleteNames completes keys or references.
func CompleteNames(k locks.Kind) Completer {
	return func(ctx context.Context, c *Completion) {
		names, _, _, _ := k.List(ctx, c.cluster, client.Page{Prefix: c.current, Limit: maxCandidates})
		for _, n := range names {
			about := "waited for"
			if len(n.Holders) > 0 {
				about = strings.TrimSuffix(heldBy(n.Holders[0])+": "+n.Holders[0].Reason, ": ")
			}
			c.offer(n.Name, about)
		}
	}
}

func heldBy(h api.Hold) string {
	if locks.HasEnded(h) {
		return render.BlockedInBrief(h)
	}
	return "held by " + h.RunID
}

// CompleteKind completes keys after --key, and references without it.
func CompleteKind(ctx context.Context, c *Completion) {
	CompleteNames(kindOf(c.parsed.Bool("key")))(ctx, c)
}

// CompleteBothKinds completes keys and references.
func CompleteBothKinds(ctx context.Context, c *Completion) {
	CompleteNames(locks.Key)(ctx, c)
	CompleteNames(locks.Reference)(ctx, c)
}

// CompleteRuns completes runs that hold or wait for something.
func CompleteRuns(ctx context.Context, c *Completion) {
	for _, k := range []locks.Kind{locks.Key, locks.Reference} {
		names, _, _, _ := k.List(ctx, c.cluster, client.Page{Limit: api.MaxListed})
		for _, n := range names {
			for _, h := range n.Holders {
				c.offer(h.RunID, "holds "+n.Name)
			}
			for _, w := range n.Waiters {
				c.offer(w.RunID, "waits for "+n.Name)
			}
		}
	}
}

// CompleteSessions completes the ids of sessions.
func CompleteSessions(ctx context.Context, c *Completion) {
	got, err := c.cluster.SessionList(ctx, client.Page{Limit: maxCandidates})
	if err != nil {
		return
	}
	for _, s := range got.Sessions {
		c.offer(s.ID, render.Client(s.Client))
	}
}

// completeTokens completes the tokens of the name that is on the command line.
func completeTokens(ctx context.Context, c *Completion) {
	n, err := kindOf(c.parsed.Bool("key")).Get(ctx, c.cluster, c.parsed.Args().First(), client.Most(maxCandidates))
	if err != nil {
		return
	}
	for _, h := range n.Holders {
		c.offer(fmt.Sprint(h.Token), heldBy(h))
	}
}

// CompleteNodes completes the names of members.
func CompleteNodes(ctx context.Context, c *Completion) {
	got, err := c.cluster.Status(ctx)
	if err != nil {
		return
	}
	for _, m := range got.Members {
		c.offer(m.ID, health.RoleText(m))
	}
}
