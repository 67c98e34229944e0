#!/usr/bin/env bash
#
# Runs a lockd cluster on this machine. Node N serves clients on 127.0.0.1:(base+10*N)
# and the other nodes on the next port. Its files, log and pid are in DIR/nN.
#
# The script signals only processes that it has started for DIR.

set -euo pipefail
unset CDPATH # with it, cd prints where it has gone

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
installed=/run/lockd # where an installed node has its socket

usage() {
	cat <<'USAGE'
usage: local-cluster.sh COMMAND [N] [--nodes 3] [--dir DIR] [--port-base 7400]

  up         start all nodes and wait until they are ready
  down       stop all nodes; down --purge also removes their files
  status     print one line for each node; exit 0 if all are ready, else 1
  addr       print the client URLs of the nodes, for LOCKD_ADDR
  start N    start node N
  stop N     stop node N gracefully (SIGTERM)
  kill N     kill node N (SIGKILL)
  pause N    suspend node N (SIGSTOP)
  resume N   continue node N (SIGCONT)

DIR is local-cluster/ in the repository unless you give another. It remembers --nodes and
--port-base. The script builds lockd first, or uses the binaries in LOCAL_CLUSTER_BIN.
LOCKD_* variables reach the nodes.
USAGE
}

say() { printf '%s\n' "$*" >&2; }
quote() { printf '%q' "$1"; }
fail() {
	say "local-cluster: $*"
	exit 1
}
fail_usage() {
	say "local-cluster: $*"
	say "Try: local-cluster.sh --help"
	exit 64
}

# is_number VALUE MAX: VALUE is a number from 1 to MAX.
is_number() { [[ $1 =~ ^[1-9][0-9]{0,5}$ ]] && (($1 <= $2)); }

# --- arguments ----------------------------------------------------------------

command='' number='' nodes='' port_base='' dir="$root/local-cluster" purge=no

parse_arguments() {
	while (($#)); do
		case $1 in
		-h | --help)
			usage
			exit 0
			;;
		--nodes | --dir | --port-base)
			(($# > 1)) || fail_usage "$1 needs a value"
			case $1 in
			--nodes) nodes=$2 ;;
			--dir) dir=$2 ;;
			--port-base) port_base=$2 ;;
			esac
			shift
			;;
		--purge) purge=yes ;;
		-*) fail_usage "unknown flag $1" ;;
		*)
			if [[ -z $command ]]; then
				command=$1
			elif [[ -z $number ]]; then
				number=${1#n} # accept n1 as well as 1
			else
				fail_usage "unexpected argument $1"
			fi
			;;
		esac
		shift
	done
	case $command in
	up | down | status | addr) [[ -z $number ]] || fail_usage "$command takes no node number" ;;
	start | stop | kill | pause | resume) ;;
	*) fail_usage "unknown command '$command'" ;;
	esac
	[[ $purge == no || $command == down ]] || fail_usage "only down takes --purge"
}

# load_settings reads --nodes and --port-base of an existing cluster.
load_settings() {
	local asked_nodes=$nodes asked_base=$port_base
	if [[ -f $dir/cluster ]]; then
		read -r nodes port_base <"$dir/cluster"
		[[ ${asked_nodes:-$nodes} == "$nodes" && ${asked_base:-$port_base} == "$port_base" ]] ||
			fail "the cluster in $dir has --nodes $nodes --port-base $port_base;" \
				"give another --dir, or remove it with '$(quote "$0") down --purge --dir $(quote "$dir")'"
	elif [[ $command == down ]]; then
		say "there is no cluster in $dir"
		exit 0
	elif [[ $command != up ]]; then
		fail "there is no cluster in $dir: start one with 'local-cluster.sh up --dir $(quote "$dir")'"
	fi
	nodes=${nodes:-3} port_base=${port_base:-7400}
	[[ $nodes == [135] ]] || fail_usage "--nodes must be 1, 3 or 5, not '$nodes'"
	is_number "$port_base" $((65534 - 10 * nodes)) || fail_usage "--port-base '$port_base' is too large, or not a number"
	if [[ $command == up ]]; then
		[[ -f $dir/cluster ]] || check_ports
		mkdir -p -- "$dir"
		echo "$nodes $port_base" >"$dir/cluster"
	elif [[ $command != down && $command != status && $command != addr ]]; then
		is_number "$number" "$nodes" || fail_usage "$command needs the number of a node, 1 to $nodes"
	fi
	dir=$(cd -- "$dir" && pwd -P)
}

# check_ports fails if another program uses a port that a new cluster needs.
check_ports() {
	local n
	for ((n = 1; n <= nodes; n++)); do
		! listens "$(client_port "$n")" && ! listens "$(peer_port "$n")" ||
			fail "another program uses port $(client_port "$n") or $(peer_port "$n"). Choose other ports:" \
				"'make cluster PORT_BASE=$((port_base + 100))' or 'local-cluster.sh up --port-base $((port_base + 100))'"
	done
}

# build sets bin to the folder with the binaries.
build() {
	bin=${LOCAL_CLUSTER_BIN:-$root/bin}
	if [[ -z ${LOCAL_CLUSTER_BIN:-} ]]; then
		command -v go >/dev/null || fail "Go is needed to build lockd: see https://go.dev/dl"
		(cd "$root" && mkdir -p bin &&
			CGO_ENABLED=0 go build -trimpath -gcflags=all=-dwarf=false -o bin/ ./cmd/lockd ./cmd/lockctl) ||
			fail "the build failed"
	fi
	[[ -x $bin/lockd ]] || fail "there is no lockd in $bin"
}

# --- one node -----------------------------------------------------------------

client_port() { echo $((port_base + 10 * $1)); }
peer_port() { echo $((port_base + 10 * $1 + 1)); }

# process_arguments PID prints the arguments of a process, one on each line.
process_arguments() {
	if [[ -d /proc/self ]]; then
		{ tr '\0' '\n' <"/proc/$1/cmdline"; } 2>/dev/null || true
	else
		ps -ww -o args= -p "$1" 2>/dev/null | awk '{ gsub(/ --/, "\n--"); print }' || true # paths may have spaces
	fi
}

# process_state PID prints T for a suspended process and Z for a zombie, as ps does.
process_state() {
	if [[ -d /proc/self ]]; then
		sed 's/.*) //' "/proc/$1/stat" 2>/dev/null || true
	else
		ps -o state= -p "$1" 2>/dev/null || true
	fi
}

is_paused() { [[ $(process_state "$1") == [Tt]* ]]; }

# pid_of N prints the pid of node N, or fails if it does not run. The pid file may be
# old, so the process must be one that was started with this data directory.
pid_of() {
	local pid=''
	{ read -r pid <"$dir/n$1/lockd.pid"; } 2>/dev/null || true
	[[ $pid =~ ^[1-9][0-9]*$ ]] || return 1
	grep -Fqx -- "--data-dir=$dir/n$1" < <(process_arguments "$pid") || return 1
	echo "$pid"
}

listens() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# http_status N PATH prints the status code that node N answers, or nothing.
http_status() {
	local line=''
	{
		exec 3<>"/dev/tcp/127.0.0.1/$(client_port "$1")" || return 0
		printf 'GET %s HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n' "$2" >&3
		read -r -t 3 line <&3 || true
		exec 3>&-
	} 2>/dev/null
	[[ $line != HTTP/* ]] || cut -d ' ' -f 2 <<<"$line"
}

# all_vote: every node has a vote, as far as n1 knows.
all_vote() {
	local answer=''
	{
		exec 3<>"/dev/tcp/127.0.0.1/$(client_port 1)" || return 1
		printf 'GET /v1/status HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n' >&3
		IFS='' read -r -d '' -t 3 answer <&3 || true # up to the end
		exec 3>&-
	} 2>/dev/null
	(($(grep -o '"suffrage":"voter"' <<<"$answer" | wc -l) == nodes))
}

# wait_until SECONDS COMMAND... repeats the command until it succeeds.
wait_until() {
	local deadline=$((SECONDS + $1))
	shift
	until "$@"; do
		((SECONDS < deadline)) || return 1
		sleep 0.05
	done
}

is_gone() { ! pid_of "$1" >/dev/null; }

# answers N PATH STATUS: node N answers PATH with a status that starts with STATUS. The
# script ends if the node has ended.
answers() {
	[[ $(http_status "$1" "$2") != "$3"* ]] || return 0
	local pid
	read -r pid <"$dir/n$1/lockd.pid"
	case $(process_state "$pid") in
	'' | [ZX]*) fail_with_log "$1" "n$1 ended" ;;
	esac
	return 1
}

fail_with_log() {
	say "--- the end of $dir/n$1/lockd.log"
	tail -n 8 -- "$dir/n$1/lockd.log" >&2 || true
	fail "$2"
}

start_node() {
	local n=$1 i members='' home=$dir/n$1
	if pid_of "$n" >/dev/null; then
		say "n$n is running (pid $(pid_of "$n"))"
		return
	fi
	if listens "$(client_port "$n")" || listens "$(peer_port "$n")"; then
		fail "another program uses port $(client_port "$n") or $(peer_port "$n") of n$n. Stop it, or remove this cluster" \
			"with '$(quote "$0") down --purge --dir $(quote "$dir")' and choose other ports: 'make cluster PORT_BASE=$((port_base + 100))'"
	fi
	for ((i = 1; i <= nodes; i++)); do
		members+="${members:+,}n$i=127.0.0.1:$(peer_port "$i")"
	done
	mkdir -p -- "$home"
	[[ -s $dir/cluster.key ]] || (umask 077 && "$bin/lockd" key >"$dir/cluster.key")
	(
		set -m # a process group of its own: Ctrl-C does not reach the node
		[[ ! -d $installed ]] || export LOCKD_SOCKET=$home/lockd.sock # leave the default to the installed node
		nohup "$bin/lockd" "--name=n$n" "--data-dir=$home" --initial-cluster="$members" --cluster-key="$dir/cluster.key" \
			--listen="127.0.0.1:$(client_port "$n")" --peer-listen="127.0.0.1:$(peer_port "$n")" \
			</dev/null >>"$home/lockd.log" 2>&1 &
		echo $! >"$home/lockd.pid"
	)
	wait_until 30 answers "$n" /livez 2 || fail_with_log "$n" "n$n does not answer"
	say "n$n started (pid $(pid_of "$n"), http://127.0.0.1:$(client_port "$n"))"
}

# signal_node N SIGNAL DONE
signal_node() {
	local pid
	pid=$(pid_of "$1") || fail "n$1 is not running: start it with 'local-cluster.sh start $1'"
	if [[ $2 == TERM ]] && is_paused "$pid"; then
		fail "n$1 is paused: resume it first, or kill it"
	fi
	kill "-$2" "$pid"
	if [[ $2 == TERM || $2 == KILL ]]; then
		wait_until 20 is_gone "$1" || fail "n$1 did not exit: see $dir/n$1/lockd.log"
	fi
	say "n$1 $3"
}

# --- all nodes ----------------------------------------------------------------

up() {
	local n pid
	for ((n = 1; n <= nodes; n++)); do
		if pid=$(pid_of "$n") && is_paused "$pid"; then
			kill -CONT "$pid"
		fi
		start_node "$n"
	done
	for ((n = 1; n <= nodes; n++)); do
		wait_until 60 answers "$n" /readyz 200 || fail_with_log "$n" "n$n is not ready"
	done
	wait_until 60 all_vote || fail_with_log 1 "not all nodes have joined"
	say "$nodes of $nodes nodes are ready"
	warn_of_another_cluster
}

# warn_of_another_cluster keeps an experiment with lockctl from taking locks in a real cluster.
warn_of_another_cluster() {
	local cause
	if [[ -n ${LOCKD_CREDENTIALS:-} ]]; then
		cause='LOCKD_CREDENTIALS is set'
	elif [[ -n ${LOCKD_ADDR:-} && $LOCKD_ADDR != "$(addr)" ]]; then
		cause='LOCKD_ADDR is set'
	elif [[ -z ${LOCKD_ADDR:-} && -d $installed ]]; then
		cause="$installed exists"
	else
		return 0
	fi
	say "$cause, so lockctl may use another cluster. To use this one, run:"
	say "  unset LOCKD_CREDENTIALS; export LOCKD_ADDR=$(addr)"
}

down() {
	local n pid
	for ((n = 1; n <= nodes; n++)); do
		if pid=$(pid_of "$n"); then
			kill -TERM "$pid" && kill -CONT "$pid" || true
		fi
	done 2>/dev/null
	for ((n = 1; n <= nodes; n++)); do
		if ! wait_until 20 is_gone "$n"; then
			say "n$n does not stop"
			signal_node "$n" KILL killed
		fi
		[[ $purge == no ]] || rm -rf -- "$dir/n$n"
	done
	if [[ $purge == yes ]]; then
		rm -f -- "$dir/cluster" "$dir/cluster.key"
		rmdir -- "$dir" 2>/dev/null || true
	fi
	say "the cluster in $dir is down"
}

status() {
	local n pid state ready all_ready=0
	printf '%-5s %-8s %-8s %-24s %s\n' NODE PID STATE URL READY
	for ((n = 1; n <= nodes; n++)); do
		pid='' state=down ready=no
		if pid=$(pid_of "$n"); then
			state=running
			if is_paused "$pid"; then
				state=paused
			elif [[ $(http_status "$n" /readyz) == 200 ]]; then
				ready=yes
			fi
		fi
		[[ $ready == yes ]] || all_ready=1
		printf '%-5s %-8s %-8s %-24s %s\n' "n$n" "${pid:--}" "$state" "http://127.0.0.1:$(client_port "$n")" "$ready"
	done
	return $all_ready
}

addr() {
	local n urls=''
	for ((n = 1; n <= nodes; n++)); do
		urls+="${urls:+,}http://127.0.0.1:$(client_port "$n")"
	done
	echo "$urls"
}

parse_arguments "$@"
load_settings
case $command in
up) build && up ;;
down) down ;;
status) status ;;
addr) addr ;;
start) build && start_node "$number" ;;
stop) signal_node "$number" TERM stopped ;;
kill) signal_node "$number" KILL killed ;;
pause) signal_node "$number" STOP paused ;;
resume) signal_node "$number" CONT resumed ;;
esac
