package main

// usage opens the help. The script cluster_everyday in test/lockctl runs each of its examples.
const usage = `lockctl COMMAND [flags] [arguments]

lockctl run prod/shop -- ./deploy                          # deploy, one job at a time
lockctl run --limit 3 builds -- ./build                    # run at most three at a time
lockctl run --once 5m job -- ./report                      # run a cron job on one machine only
lockctl hold lab/pixel --for 2h --reason debugging         # reserve a device
lockctl release lab/pixel                                  # give it back
lockctl freeze prod --until "Mon 08:00" --reason weekend   # stop new jobs on prod and below
lockctl run --through prod --reason bug prod/db -- ./fix   # let one job through the freeze
lockctl unfreeze prod                                      # end the freeze early
lockctl list                                               # see who holds what
lockctl why prod/mail                                      # see why a job waits
lockctl break prod/mail --reason "host is gone"            # take a lock from a dead job
lockctl history prod/ --since yesterday                    # see what ran on prod and below
lockctl status                                             # see whether the cluster is healthy
lockctl run --help                                         # see a command's flags and examples`

const description = `Flags may appear anywhere before "--". A DURATION is 90s, 10m, 2h30m, 1d or 1w; a number
alone is in seconds.

LOCKD_CREDENTIALS names the file that "lockctl user add" wrote, or holds its contents.
LOCKD_ADDR names the client URLs of the nodes, separated by commas. With neither, lockctl
uses the Unix socket of a node on this machine, or else a local cluster on ports 7410, 7420
and 7430.`
