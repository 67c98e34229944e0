package user

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/internal/auditlog"
)

type auditOptions struct {
	gaps    bool
	overlap bool
}

// AuditVerify is "lockctl audit verify".
func AuditVerify() *cmdutil.Command {
	o := new(auditOptions)
	return &cmdutil.Command{
		Name: "verify", Usage: "compare the audit logs of several nodes", ArgsUsage: "FILE...",
		Description: `It names each line that was changed, removed or added; the exit code is then 1. A FILE may be one
part of a rotated log, also as .gz. The cluster is not asked.

  sudo lockctl audit verify n1.jsonl n2.jsonl n3.jsonl`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "gaps", Destination: &o.gaps,
				Usage: "accept marked gaps, which a full disk or a long outage leaves"},
			&cli.BoolFlag{Name: "overlap", Destination: &o.overlap,
				Usage: "accept files that begin or end at different changes, as those of a busy cluster do"},
		},
		Least: 1, Most: cmdutil.Many, Reach: cmdutil.Offline,
		Run: o.run,
	}
}

func (o *auditOptions) run(_ context.Context, c *cmdutil.Call) error {
	var files []auditlog.File
	for _, name := range c.Args {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		files = append(files, auditlog.File{Name: name, Reader: file})
	}
	report, err := auditlog.Verify(files)
	if err != nil {
		return err
	}
	return printReport(c, report, o.overlap, o.gaps)
}

func printReport(c *cmdutil.Call, report *auditlog.Report, overlap, gaps bool) error {
	summary := fmt.Sprintf("%d changes, %d of them in more than one file", report.Changes, report.Compared)
	lines := slices.Concat(report.Faults, report.Conflicts, report.Ends, report.Gaps, []string{summary})
	switch err := c.Out.PrintLines(report, lines...); {
	case err != nil:
		return err
	case len(report.Faults) > 0:
		return exit.With(exit.Refused, errors.New("lines were changed, removed or added"))
	case len(report.Conflicts) > 0:
		return exit.With(exit.Refused, errors.New("two runs have worked under conflicting locks. Check what they did"))
	case len(report.Gaps) > 0 && !gaps:
		return exit.With(exit.Refused, errors.New("lines are missing where a gap is marked. If that node was down "+
			"or its disk was full, add --gaps"))
	case len(report.Ends) > 0 && !overlap:
		return exit.With(exit.Refused, errors.New("the files differ at their ends. If they were copied or rotated "+
			"at different times, add --overlap"))
	}
	return nil
}
