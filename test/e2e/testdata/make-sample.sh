#!/usr/bin/env bash
# Writes the sample of a release for released_test.go. It needs curl, Python and four free ports.
#
#   test/e2e/testdata/make-sample.sh FOLDER_WITH_THE_RELEASED_PROGRAMS VERSION [FIRST_PORT]
#
# Only add to what it stores, so that the checks of older samples hold for newer ones. Requests go
# through curl, because lockctl would store the name of this machine.
set -euo pipefail
PATH=$(realpath "$1"):$PATH
archive=$(realpath "$(dirname "$0")")/$2.zip
port=${3:-17410}
[[ ! -e $archive ]] || { echo "$archive exists, and a sample is never renewed" >&2; exit 1; }
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill -KILL; rm -rf "$work"' EXIT
cd "$work"

eventually() {
	for _ in {1..150}; do "$@" >/dev/null 2>&1 && return; sleep 0.2; done
	echo "not in time: $*" >&2
	tail ./*.log >&2
	return 1
}
admin() { lockctl --addr unix:n1.sock "$@"; }
post() { curl -sS --fail-with-body --noproxy '*' --json "$2" "http://127.0.0.1:$port/v1/$1" "${@:3}"; echo; }
field() { grep -oE "\"$1\":\"?[^\",}]+" | head -n 1 | sed -E 's/^[^:]+:"?//'; }
start() {
	lockd --config lockd.yaml --socket n1.sock "$@" 2>>n1.log &
	n1=$!
	eventually admin list
}
stop() { kill "$1"; wait "$1"; }

# fill stores what level 2 adds, below the reference $1.
fill() {
	post locks/acquire '{"ref":"'"$1"'/limited","persistent":true,"run_id":"one","limit":2}'
	post locks/acquire '{"ref":"'"$1"'/limited","persistent":true,"run_id":"two","limit":2}'
	post locks/acquire '{"ref":"'"$1"'/timed","run_id":"timed","hold_for":"8760h"}'
	local pool='"refs":[{"ref":"'"$1"'/a"},{"ref":"'"$1"'/b"}]'
	post locks/acquire '{'"$pool"',"persistent":true,"run_id":"both"}'
	post locks/acquire '{'"$pool"',"run_id":"'"$1"'-pool","any":1,"ttl":"24h","wait":"24h","poll":"0s"}'
	post locks/acquire '{"ref":"'"$1"'/broken","persistent":true,"run_id":"stuck"}'
	local token
	token=$(admin lock get "$1/broken" -o json | grep -oE '"token": *[0-9]+' | grep -oE '[0-9]+')
	post locks/break '{"ref":"'"$1"'/broken","token":'"$token"',"reason":"its host is gone"}'
	post locks/acquire '{"ref":"'"$1"'/expired","run_id":"silent","ttl":"1s"}'
	eventually grep -q "\"kind\":\"expired\".*$1/expired" audit.jsonl
}

# fill3 stores what level 3 adds, below the reference $1.
fill3() {
	local waits='"ttl":"24h","wait":"24h","poll":"0s"'
	post resources/set '{"ref":"'"$1"'/lab/pixel","labels":{"os":"android"}}'
	post locks/acquire '{"ref":"'"$1"'/lab","where":["os=android"],"persistent":true,"run_id":"selected"}'
	post locks/acquire '{"ref":"'"$1"'/lab","where":["os!=ios"],"run_id":"'"$1"'-selector",'"$waits"'}'
	post locks/acquire '{"ref":"'"$1"'/lab/pixel","first":true,"reason":"repair","run_id":"'"$1"'-first",'"$waits"'}'
	post locks/acquire '{"ref":"'"$1"'/frozen","scope":"tree","persistent":true,"run_id":"freeze"}'
	post locks/acquire '{"ref":"'"$1"'/frozen/shop","through":"'"$1"'/frozen","reason":"INC-7","persistent":true,"run_id":"hotfix"}'
	post locks/acquire '{"ref":"'"$1"'/extended","run_id":"extended","hold_for":"1h"}'
	post locks/acquire '{"ref":"'"$1"'/extended","run_id":"extended","extend":true}'
	post locks/acquire '{"ref":"'"$1"'/failed","persistent":true,"run_id":"unlucky"}'
	post locks/release '{"ref":"'"$1"'/failed","run_id":"unlucky","failure":"exited with 3"}'
	post locks/acquire '{"ref":"'"$1"'/kept","run_id":"'"$1"'-kept","ttl":"24h","keep_on_failure":"8760h"}'
	post locks/release '{"ref":"'"$1"'/kept","run_id":"'"$1"'-kept","failure":"exited with 4"}'
	local session
	session=$(post sessions '{"ttl":"24h","reserve":true}' | grep -oE '"id":"[^"]+"' | cut -d'"' -f4)
	post locks/acquire '{"ref":"'"$1"'/reserved","run_id":"job","session":"'"$session"'","seq":1,"open":{"ttl":"24h"}}'
}

# fill4 stores what level 4 adds, below the reference $1.
fill4() {
	local job='"ref":"'"$1"'/backup","run_id":"backup"'
	post resources/set '{"ref":"'"$1"'/backup","labels":{"tags":"disk tape"},"merge":true,"expect":"1s"}'
	post locks/acquire '{'"$job"',"ttl":"24h"}'
	post locks/release '{'"$job"',"success":true}'
	post locks/acquire '{'"$job"',"ttl":"24h","min_hold":"12h","until_success":true}'
	post locks/release '{'"$job"',"failure":"exited with 5"}'
	post locks/acquire '{"ref":"'"$1"'","where":["tags~=tape"],"run_id":"backup","ttl":"24h"}'
	post locks/release '{'"$job"',"unfinished":true}'
	post freezes/set '{"ref":"'"$1"'","id":"over","reason":"weekend"}'
	post freezes/remove '{"ref":"'"$1"'"}'
	post freezes/set '{"ref":"'"$1"'","id":"a","reason":"INC-8"}'
	post freezes/set '{"ref":"'"$1"'/shop","id":"b","reason":"INC-9"}'
	local through='"through":"'"$1"'","also_through":["'"$1"'/shop"],"reason":"INC-8"'
	post locks/acquire '{"ref":"'"$1"'/shop","run_id":"'"$1"'-fix","ttl":"24h",'"$through"'}'
	post locks/acquire '{"ref":"'"$1"'/db","run_id":"'"$1"'-inner","outer_run_id":"'"$1"'-fix","ttl":"24h"}'
}

# fill5 stores what level 5 adds, below the reference $1.
fill5() {
	local name
	for name in 'done' reset busy; do
		post locks/acquire '{"ref":"'"$1/$name"'","run_id":"'"$1-$name"'","ttl":"24h","build_number":41}'
		[[ $name == busy ]] || post locks/release '{"ref":"'"$1/$name"'","run_id":"'"$1-$name"'"}'
	done
	post locks/reset-build-number '{"ref":"'"$1"'/reset"}'
}

# fill6 stores what level 6 adds, below the reference $1, and the user $1.
fill6() {
	local client session token page_key
	for client in 00000000000000a1 00000000000000b2; do # the second is a duplicate, and waits
		session=$(post sessions '{"ttl":"24h"}' -H "Lockd-Client-Id: $client" | field id)
		post locks/acquire '{"ref":"'"$1"'/task","run_id":"'"$1"'-task","session":"'"$session"'","wait":"24h","poll":"0s"}'
	done
	session=$(post sessions '{"ttl":"24h"}' | field id)
	token=$(post locks/acquire '{"ref":"'"$1"'/stopping","run_id":"hung","session":"'"$session"'","min_hold":"24h"}' | field token)
	post locks/break '{"ref":"'"$1"'/stopping","token":'"$token"',"reason":"it hangs"}'
	post locks/acquire '{"ref":"'"$1"'/damaged","run_id":"writer","ttl":"24h"}'
	post locks/release '{"ref":"'"$1"'/damaged","run_id":"writer","failure":"exited with 6"}'
	post locks/acquire '{"ref":"'"$1"'/damaged","run_id":"reader","ttl":"24h","mode":"shared"}'
	post locks/release '{"ref":"'"$1"'/damaged","run_id":"reader","success":true}'
	post resources/set '{"ref":"'"$1"'/cancelled"}'
	post locks/acquire '{"ref":"'"$1"'/cancelled","run_id":"unclaimed","ttl":"24h"}'
	post locks/release '{"ref":"'"$1"'/cancelled","run_id":"unclaimed"}'
	admin user add "$1" --allow 'read *' --for 8760h --file "$1.former.lockd"
	admin user rotate "$1" --file "$1.lockd"
	page_key=$(post login '{"token":"'"$(field token <"$1.lockd")"'"}' --cookie-jar cookies | field page_key)
	post login '' -X DELETE --cookie cookies -H "Lockd-Page-Key: $page_key"
	eventually has_used_token "$1"
}
has_used_token() {
	lockctl --credentials "$1.lockd" --addr "http://127.0.0.1:$port" list && admin user show "$1" -o json | grep last_used_on
}

# fill7 stores what level 7 adds, below the reference $1.
fill7() {
	local session token job
	session=$(post sessions '{"ttl":"24h"}' | field id)
	job='"ref":"'"$1"'/schema","run_id":"migration","session":"'"$session"'"'
	token=$(post locks/acquire '{'"$job"',"keep_on_failure":"8760h"}' | field token)
	post locks/break '{"ref":"'"$1"'/schema","token":'"$token"',"reason":"it hangs"}'
	post "sessions/$session" '' -X DELETE
	# The stored response to the release has a verdict.
	session=$(post sessions '{"ttl":"24h"}' | field id)
	job='"ref":"'"$1"'/judged","run_id":"judged","session":"'"$session"'"'
	post locks/acquire '{'"$job"',"seq":1}'
	post locks/release '{'"$job"',"seq":2,"success":true}'
	post locks/acquire '{"ref":"'"$1"'/same-session","run_id":"other","session":"'"$session"'"}'
	post locks/acquire '{"ref":"'"$1"'/unnamed","run_id":"before","hold_for":"1s"}'
	post locks/acquire '{"ref":"'"$1"'/unnamed","ttl":"24h","wait":"1m"}'
}

cat >lockd.yaml <<EOF
name: n1
data-dir: data
listen: 127.0.0.1:$port
peer-listen: 127.0.0.1:$((port + 1))
audit-log: audit.jsonl
allow-host: locks.example.com
snapshot-bytes: 64MB
EOF

start --initial-cluster "n1=127.0.0.1:$((port + 1))" --snapshot-entries 1 --snapshot-interval 100ms
post keys/acquire '{"key":"slots","persistent":true,"run_id":"first","limit":3}'
post locks/acquire '{"ref":"prod","scope":"tree","persistent":true,"run_id":"second"}'
post locks/acquire '{"ref":"prod/db","run_id":"third","ttl":"24h","wait":"24h","poll":"0s"}'
admin user add ci --allow 'lock prod' --file ci.lockd
# A second member has no vote, so the first one serves without it.
read -r address secret < <(lockctl member invite n2 --socket n1.sock | sed -n 's/.*lockd join //p')
lockd join --data-dir n2 --listen "127.0.0.1:$((port + 2))" --peer-listen "127.0.0.1:$((port + 3))" \
	--socket n2.sock "$address" "$secret" >n2.log 2>&1 &
n2=$!
eventually grep -q 'This machine is n2' n2.log
stop "$n2"
fill snapshot
fill3 snapshot
fill4 snapshot4
fill5 snapshot5
fill6 snapshot6
fill7 snapshot7
sleep 2 # for the snapshot
stop "$n1"

start
fill log
fill3 log
fill4 log4
fill5 log5
fill6 log6
fill7 log7
token=$(post locks/acquire '{"ref":"late","persistent":true,"run_id":"fourth"}' | sed -nE 's/.*"token":([0-9]+).*/\1/p')
echo "next token: $((token + 1))"
admin snapshot save backup
eventually grep -q backup_saved audit.jsonl
stop "$n1"
python3 -m zipfile -c "$archive" data backup lockd.yaml ci.lockd audit.jsonl
