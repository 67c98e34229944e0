package main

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
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

const (
	// completionTimeout bounds what a press of the tab key may take.
	completionTimeout = 500 * time.Millisecond
	// maxCandidates bounds the names that are offered.
	maxCandidates = 200
)

// completion is a command line up to the cursor.
type completion struct {
	*cli.Context
	cluster *client.Client
	// current is the part of the last word that has been typed.
	current string
	// offered has the explanation of each word that can stand at the cursor.
	offered map[string]string
}

// offer adds a word, if it begins with what has been typed. Its first explanation counts.
func (c *completion) offer(word, about string) {
	if _, known := c.offered[word]; !known && word != "" && strings.HasPrefix(word, c.current) {
		c.offered[word] = about
	}
}

// candidates offers the words that can stand at the cursor, or none if something fails.
type candidates func(context.Context, *completion)

// flagCandidates complete the values of flags.
var flagCandidates = map[string]candidates{
	"run-id": completeRuns, "session": completeSessions, "token": completeTokens,
	"output": completeWords(render.Formats...), "o": completeWords(render.Formats...), "kind": completeWords(api.EventKinds...), "on-lost": completeWords("stop", "continue"),
}

// complete completes subcommands, flags and their values, and arguments. It prints one
// candidate in each line, with a tab before the explanation. If there is none, the
// shell offers files.
func (a *app) complete(arguments candidates) cli.BashCompleteFunc {
	return func(c *cli.Context) {
		words := a.line.Args[:len(a.line.Args)-1]
		current, previous := words[len(words)-1], words[len(words)-2]
		find := arguments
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
		a.out.Format = render.FormatTable // the word at the cursor may be an unfinished --output
		ctx, cancel := context.WithTimeout(c.Context, completionTimeout)
		defer cancel()
		cluster, err := a.connect(c, nil)
		if err != nil {
			return
		}
		defer func() { _ = cluster.Close(ctx) }() // it has no session that could fail to end
		offered := make(map[string]string)
		find(ctx, &completion{c, cluster, current, offered})
		for _, word := range slices.Sorted(maps.Keys(offered))[:min(len(offered), maxCandidates)] {
			fmt.Fprintf(a.out.Stdout, "%s\t%s\n", render.Printable(word), render.Printable(offered[word]))
		}
	}
}

func completeFlags(_ context.Context, c *completion) {
	for _, f := range c.Command.Flags {
		if documented, ok := f.(cli.DocGenerationFlag); ok {
			c.offer("--"+f.Names()[0], strings.ReplaceAll(documented.GetUsage(), "`", ""))
		}
	}
}

func completeCommands(_ context.Context, c *completion) {
	for _, sub := range c.Command.VisibleCommands() {
		c.offer(sub.Name, sub.Usage)
	}
}

func completeWords[W ~string](words ...W) candidates {
	return func(_ context.Context, c *completion) {
		for _, w := range words {
			c.offer(string(w), "")
		}
	}
}

func heldBy(h api.Hold) string {
	if locks.HasEnded(h) {
		return render.BlockedInBrief(h)
	}
	return "held by " + h.RunID
}

// completeRuns completes runs that hold or wait for something.
func completeRuns(ctx context.Context, c *completion) {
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

func completeSessions(ctx context.Context, c *completion) {
	got, err := c.cluster.SessionList(ctx, client.Page{Limit: maxCandidates})
	if err != nil {
		return
	}
	for _, s := range got.Sessions {
		c.offer(s.ID, render.Client(s.Client))
	}
}

// completeTokens completes the tokens of the name that is on the command line.
func completeTokens(ctx context.Context, c *completion) {
	n, err := kindOf(c.Context).Get(ctx, c.cluster, c.Args().First(), client.Most(maxCandidates))
	if err != nil {
		return
	}
	for _, h := range n.Holders {
		c.offer(fmt.Sprint(h.Token), heldBy(h))
	}
}
