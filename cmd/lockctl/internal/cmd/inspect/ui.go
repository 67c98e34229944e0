package inspect

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdutil"
)

type uiOptions struct {
	onlyPrint bool
}

// UI is "lockctl ui".
func UI() *cmdutil.Command {
	o := new(uiOptions)
	return &cmdutil.Command{
		Name: "ui", Usage: "open the web page, signed in",
		Description: `It prints a link that works once, for a minute. On a desktop, or if BROWSER names a program,
it also opens the link. Other accounts of this machine see the link among the arguments of the
browser, and could use it first: on a shared machine, use --print.

  lockctl ui
  lockctl ui --print`,
		Flags: []cli.Flag{&cli.BoolFlag{Name: "print", Destination: &o.onlyPrint, Usage: "only print the link"}},
		Run:   o.run,
	}
}

func (o *uiOptions) run(ctx context.Context, c *cmdutil.Call) error {
	link, err := c.Cluster.LoginLink(ctx)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(link.URL, "http://") && !strings.HasPrefix(link.URL, "https://") {
		return fmt.Errorf("the node's link %q is not a web address; correct its --advertise", link.URL)
	}
	if browser := browser(c); browser != "" && !o.onlyPrint {
		if err := exec.Command(browser, link.URL).Start(); err != nil {
			c.Out.Say("%v; open the link yourself", err)
		}
	}
	return c.Out.PrintLines(link, link.URL)
}

// browser returns the program that opens a link, or "".
func browser(c *cmdutil.Call) string {
	switch {
	case c.Env.Get("BROWSER") != "":
		return c.Env.Get("BROWSER")
	case runtime.GOOS == "darwin":
		return "open"
	case c.Env.Get("DISPLAY")+c.Env.Get("WAYLAND_DISPLAY") != "":
		return "xdg-open"
	}
	return ""
}
