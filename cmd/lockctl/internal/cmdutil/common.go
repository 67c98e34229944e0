package cmdutil

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/run"
)

// connectionFlags say where the cluster is, and how lockctl authenticates there.
const connectionFlags = "addr credentials token-file cacert client-cert client-key"

// commonFlags are those of every command.
func (h *Host) commonFlags() []cli.Flag {
	l := h.Link
	return []cli.Flag{
		&cli.StringFlag{Name: "credentials", Destination: &l.Flags.Credentials,
			Usage: "`FILE` with the addresses of the nodes, their CA and your token (LOCKD_CREDENTIALS)"},
		&cli.StringFlag{Name: "addr", Destination: &l.addr,
			Usage: "client `URLS` of the nodes, separated by commas, or unix:PATH for the Unix socket of one " +
				"(LOCKD_ADDR)"},
		&cli.StringFlag{Name: "token-file", Destination: &l.Flags.TokenFile,
			Usage: "`FILE` with the bearer token (LOCKD_TOKEN_FILE)"},
		&cli.StringFlag{Name: "cacert", Destination: &l.Flags.CACert,
			Usage: "`FILE` with the CAs that sign the nodes' certificates (LOCKD_CACERT)"},
		&cli.StringFlag{Name: "client-cert", Destination: &l.Flags.ClientCert,
			Usage: "`FILE` with your certificate, for a proxy that asks for one (LOCKD_CLIENT_CERT)"},
		&cli.StringFlag{Name: "client-key", Destination: &l.Flags.ClientKey,
			Usage: "`FILE` with the key of your certificate (LOCKD_CLIENT_KEY)"},
		&cli.DurationFlag{
			Name: "timeout", Value: run.DefaultTimeout, Destination: &l.Timeout,
			Usage:       "give up after `DURATION` without an answer",
			DefaultText: "5s, or up to 1m while a node is working on the command",
		},
		&cli.StringFlag{
			Name: "output", Aliases: []string{"o"}, Value: render.FormatTable, Destination: &h.Out.Format,
			Usage: "answer in `FORMAT`: table, json, or plain (tabs and no header, for cut and awk)",
		},
	}
}

// checkCommonFlags returns an error for a flag that the command would ignore. An empty value usually comes from a
// variable that is not set, and must not select another cluster.
func checkCommonFlags(c *cli.Context, unused []Unused) error {
	for flag := range strings.FieldsSeq(connectionFlags + " socket") {
		isEmptyList := flag == "addr" && len(client.SplitAddrs(c.String(flag))) == 0
		if c.IsSet(flag) && (isEmptyList || strings.TrimSpace(c.String(flag)) == "") {
			return fmt.Errorf("--%s is empty: give it a value, or leave it out", flag)
		}
	}
	for _, u := range unused {
		for flag := range strings.FieldsSeq(u.Flags) {
			if c.IsSet(flag) {
				return noEffect(flag, u.Because)
			}
		}
	}
	return nil
}

func noEffect(flag, because string) error {
	return fmt.Errorf("--%s has no effect, because %s: leave it out", flag, because)
}
