package job

const runUsage = `lockctl run [flags] REF... -- CMD [ARG...]

lockctl run prod/db -- ./migrate.sh    # wait for the lock, run the command, release the lock
lockctl run -n jobs/backup -- backup   # do not wait: exit with 75 if the lock is taken`

// runSummary is the description in the help, which must fit two screens. The manual has runDescription.
const runSummary = `CMD finds LOCKD_REF, LOCKD_FENCE (the fencing token) and LOCKD_LABEL_* in its environment.
If the lock is lost, lockctl stops CMD and what it has started, and exits with 79.
The lock lasts until CMD's background processes have exited, except those under setsid -f or nohup.
Your shell handles >, | and && outside the lock: put them inside bash -o pipefail -c '...'.
For a cron job that one of several machines must run, use --once 12h and several attempts a night.
To let a script lock itself, begin it with this line, in sh, bash or zsh:
  [ "${LOCKED-}" != "$0" ] && exec env LOCKED="$0" lockctl run --inside prod/db -- \
    "${BASH:-${ZSH_NAME:-sh}}" $(set +o | grep -o '[-]o pipefail') "-${-%[cs]*}" \
    "$0" "$@"; unset LOCKED
"man lockctl-run", or docs/lockctl/commands.md, has the details and more examples.`

const runDescription = `lockctl waits for the lock, runs CMD and releases the lock when CMD and its background
processes have ended. If CMD fails, lockctl stops them. Daemons, as under setsid -f or nohup, keep
running in both cases. --wait-all instead keeps the lock until everything has exited.

lockctl locks several references together or none of them. CMD finds
LOCKD_REF, LOCKD_RUN_ID and LOCKD_FENCE (the token) in its environment. With several
references, each has a line of its own, sorted by name. Pass the token to the resource
that the lock protects. With --limit or --key, LOCKD_SLOT has a number from 0 that no other
holder has. LOCKD_OUTER_RUNS and LOCKD_OUTER_FENCES tell a nested lockctl what is held around it.
A nested run inherits --through, and passes a freeze above the running job.

Your shell handles >, | and && outside the lock, even if CMD is skipped. Put them inside it with
bash -o pipefail -c '...', or in a script. Without pipefail, a pipeline hides the failure of its
first command.

With --any N the references are a pool. lockctl locks N of them, and LOCKD_REF has only
those. With --where or --select the pool is the resources below REF ("lockctl resource"). A
condition is LABEL=VALUE, LABEL!=VALUE, or LABEL~=WORD for one word of a value. CMD finds their
labels in variables such as LOCKD_LABEL_SERIAL. "lockctl freeze" takes a reference out of service.

If CMD fails, "lockctl history" and the next holder are told: its CMD finds the text in
LOCKD_PREVIOUS_FAILURE. With --keep-on-failure the lock stays held instead, until a retry
with the same --run-id succeeds, a person releases it, or it expires. A CMD that cannot start is a
failure that keeps and blocks nothing. lockctl records it only if the lock is free, is not from a
pool, and has no earlier failure that the next holder must hear of.

CMD succeeds if it exits with 0 and was not cancelled. With --until-success, only a success
blocks the name for --min-hold, so CMD must be safe to repeat. With -E 0, a job that is skipped
because another run is doing it or has done it prints nothing, unless stderr is a terminal.
Behind a freeze, a hold or a failure, lockctl prints the refusal and exits with 75.

If the cluster cannot be reached, or a node has no room for another session, lockctl exits with
69 and does not start CMD. "lockctl --help" lists all exit codes.

If the lock is lost, CMD and everything it started, on Linux even daemons, get TERM and then
KILL, and lockctl exits with 79. If the lease cannot be renewed, they have ended before another
run can get the lock, even if lockctl itself is stopped. If an operator breaks the lock, the next
run waits until they have ended, for 10s at most. If lockctl is killed, they are stopped, too, and
the lock is then released as a failure.

Signals to lockctl reach CMD and what it has started, once. With --kill-mode mixed they reach
CMD alone, which suits a program that stops its own workers. After TERM, Ctrl-C or a hang-up,
or if a signal kills CMD, lockctl stops CMD's remaining processes before it releases the
lock. That can take up to --kill-after. If the lock is lost, the default --kill-after applies
unless --ttl is more than twice your value. With --ttl, that default is a quarter of it, at most 5s.
--with-parent suits a lockctl that the shell of a CI job, or sshd, has started.

lockctl takes the lock of --flock first, and CMD does not inherit it. With --run-id, lockctl waits
while another process with that ID has the lock. The default --wait begins once a leader has answered.
--through also passes a tree lock, a kept hold or your own booking. It needs no break permission if the
tree lock or the booking is yours.

lockctl cannot stop processes of another user: for a job that needs root, run "sudo lockctl
run", not "lockctl run REF -- sudo". Nor can it stop what a service does for CMD, as with
docker exec, systemd-run or ssh. For work on another machine, use "lockctl ssh".

If a REF looks like a program, a pattern, a variable or the rest of a --reason without quotes,
lockctl refuses the line. docs/lockctl/mistakes.md has the rules.

CMD survives an outage of 90s with the default --ttl. The lock of a dead machine stays for the
whole --ttl. If CMD ends during an outage, lockctl tries to release the lock while the lease
lasts, for at most 5m. A signal or --timeout ends that.

Ctrl-Z stops CMD and lockctl, which then does not renew its lease. That counts like an outage, so
give an interactive program a --ttl of twice as long as you may be away.

  lockctl run prod/db -- ./migrate.sh
  lockctl run -n --reason nightly jobs/backup -- backup --full || exit
  lockctl run --once 12h jobs/backup -- sh -c 'dump >db.new && mv db.new db.sql'
  lockctl run --keep-on-failure 4h prod/db -- ./migrate.sh
  lockctl run --through prod --reason INC-7 prod/shop -- ./hotfix.sh
  lockctl run --limit 3 build-slots -- make all
  adb start-server  # outside the lock, because all jobs share it
  lockctl run --any 1 --where os=android lab -- sh -c 'adb -s "$LOCKD_LABEL_SERIAL" reboot'`
