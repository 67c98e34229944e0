package main

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"strings"

	"github.com/urfave/cli/v2"
)

func (a *app) uiCommand() *cli.Command {
	return &cli.Command{
		Name: "ui", Usage: "open the web page, signed in",
		Description: `It prints a link that works once, for a minute. On a desktop, or if BROWSER names a program,
it also opens the link. Other accounts of this machine see the link among the arguments of the
browser, and could use it first: on a shared machine, use --print.

  lockctl ui
  lockctl ui --print`,
		Flags: []cli.Flag{&cli.BoolFlag{Name: "print", Usage: "only print the link"}},
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			link, err := r.cluster.LoginLink(ctx)
			if err != nil {
				return err
			}
			if !strings.HasPrefix(link.URL, "http://") && !strings.HasPrefix(link.URL, "https://") {
				return fmt.Errorf("the node's link %q is not a web address; correct its --advertise", link.URL)
			}
			if browser := a.browser(); browser != "" && !r.Bool("print") {
				if err := exec.Command(browser, link.URL).Start(); err != nil {
					a.out.Say("%v; open the link yourself", err)
				}
			}
			return a.out.PrintLines(link, link.URL)
		}),
	}
}

// browser returns the program that opens a link, or "".
func (a *app) browser() string {
	switch {
	case a.env.Get("BROWSER") != "":
		return a.env.Get("BROWSER")
	case runtime.GOOS == "darwin":
		return "open"
	case a.env.Get("DISPLAY")+a.env.Get("WAYLAND_DISPLAY") != "":
		return "xdg-open"
	}
	return ""
}
