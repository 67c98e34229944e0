package lockctl

// These checks run write.sh of the databases in fencing.md.

const sqlTerms = `ref=prod/db write='sh write.sh' refusal=stale_token; stored() { sql 'SELECT version FROM settings'; }`

// repeatedTokens begins without a row. The third 7 leaves the row of the fence as it is.
var repeatedTokens = shellCheck(`
	sql 'DELETE FROM fences'; version=0
	for token in 7 7 6 7 6 '' 10; do
		LOCKD_FENCE=$token $write $((++version)) 2>log && echo "$token: $(stored)" || echo "$token: still $(stored)"
	done`, "7: 1\n7: 2\n6: still 2\n7: 4\n6: still 4\n: still 4\n10: 7")

// pausedInATransaction shortens the timeout just before the client stalls behind the fence.
var pausedInATransaction = shellCheck(`
	echo 'touch inside; until test -e go; do sleep 0.1; done' >stall.sh
	{ sed '/^UPDATE/,$d' write.sh; sed -n '/^SET/s/30/1/p' write.sh; echo '\! sh stall.sh'; sed -n '/^UPDATE/,$p' write.sh; } >idle.sh
	LOCKD_FENCE=11 sh idle.sh 70 >log 2>&1 &
	await 'test -e inside'
	LOCKD_FENCE=12 $write 71
	touch go; wait $! && echo the late write succeeded
	stored`, "71")

// cancelledStatements sends TERM to "lockctl run -- psql -c" while the server works: without a fence,
// before the fence, and behind it.
var cancelledStatements = shellCheck(`
	sql 'DELETE FROM fences; CREATE TABLE go ()'
	sql 'CREATE PROCEDURE work() LANGUAGE plpgsql AS
		$$ BEGIN WHILE NOT EXISTS (SELECT FROM go) LOOP PERFORM pg_sleep(0.1); END LOOP; END $$'
	fence=$(sed -n '/^INSERT/,/;/p' write.sh)
	backend() { sql "SELECT pid FROM pg_stat_activity WHERE $1" | grep .; }
	sleeping="wait_event = 'PgSleep'" blocked="wait_event_type = 'Lock'"
	cancel() {
		sql 'DELETE FROM go'
		lockctl run $ref -- sh -c "exec psql shop -c \"$1 UPDATE settings SET version = 80\"" >log 2>&1 &
		await 'old=$(backend "$sleeping")'; kill $!; wait
	}
	finish() { sql 'INSERT INTO go DEFAULT VALUES'; await '! backend "pid = $old"'; wait; stored; }
	next() { lockctl run $ref -- $write $1 2>log; }
	cancel 'CALL work();'; next 81; finish
	cancel "CALL work(); $fence"; next 82; finish
	cancel "$fence CALL work();"; next 83 & await 'backend "$blocked"'; finish`, "80\n82\n83")

var namesThatDifferInCase = shellCheck(`sed s,prod/db,prod/DB, write.sh | LOCKD_FENCE=1 sh -s 90; stored`, "90")

// schemaChange shows what the page warns of: the next holder comes in between, and is overwritten.
var schemaChange = shellCheck(`
	sed '/^UPDATE/i ALTER TABLE settings ADD note text;\nsystem LOCKD_FENCE=14 sh write.sh 92' write.sh >alter.sh
	LOCKD_FENCE=13 sh alter.sh 91; sql 'SELECT max(token) FROM fences'; stored`, "14\n91")

var withoutBail = shellCheck(`sed s/-bail// write.sh | LOCKD_FENCE=1 sh -s 90 2>log; stored`, "90")
