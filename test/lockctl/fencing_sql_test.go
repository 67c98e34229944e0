package lockctl

import "slices"

// These checks run write.sh and migrate.sh of the databases in fencing.md.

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

// migrationTerms defines "overlap SIGNAL STATEMENT FIRST NEXT". It runs the script FIRST, and sends the signal to its
// lockctl while the server executes STATEMENT. The server goes on once the script NEXT waits for it. Each
// application of the file adds 1 to the version.
//
// The primary key is dropped, because it would turn a second application into an error, and hide a wrong order.
const migrationTerms = `
	sql 'ALTER TABLE migrations DROP CONSTRAINT migrations_pkey; CREATE TABLE go (); CREATE TABLE slow_commit ()'
	sql 'CREATE PROCEDURE work() LANGUAGE plpgsql AS
		$$ BEGIN WHILE NOT EXISTS (SELECT FROM go) LOOP PERFORM pg_sleep(0.1); END LOOP; END $$'
	sql 'CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN CALL work(); RETURN NULL; END $$'
	sql 'CREATE CONSTRAINT TRIGGER slow AFTER INSERT ON slow_commit INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION slow()'
	backend() { sql "SELECT pid FROM pg_stat_activity WHERE $1" | grep .; }
	overlap() {
		sql 'DELETE FROM go; DELETE FROM migrations; UPDATE settings SET version = 0'
		working="wait_event = 'PgSleep' AND query LIKE '%$2%'" blocked="wait_event_type = 'Lock'"
		lockctl run $ref -- sh $3 002.sql >log 2>&1 &
		await 'backend "$working"'; { kill -$1 $!; wait; } 2>/dev/null
		lockctl run $ref -- sh $4 002.sql >next.log 2>&1 &
		await 'backend "$blocked"'
		sql 'INSERT INTO go DEFAULT VALUES'; wait $!; status=$?
		grep -v '^lockctl: an earlier holder' next.log; echo "exit code $status, version $(stored)"
	}
	{ cat 001.sql; echo 'INSERT INTO slow_commit DEFAULT VALUES;'; } >002.sql`

const appliedByTheFirst = "002.sql is already applied\nexit code 0, version 1"

// cancelledMigrations stops a migration that the server goes on with.
var cancelledMigrations = slices.Concat(
	shellSteps(migrationTerms),
	shellCheck(`overlap TERM COMMIT migrate.sh migrate.sh`, appliedByTheFirst),
	shellCheck(`overlap KILL COMMIT migrate.sh migrate.sh`, appliedByTheFirst),
	// With a snapshot from before the wait, the next holder would fail.
	shellCheck(`PGOPTIONS='-c default_transaction_isolation=serializable' overlap TERM COMMIT migrate.sh migrate.sh`,
		appliedByTheFirst),
	// A driver may send all statements and COMMIT in one message.
	shellCheck(`
	echo "psql shop -c \"BEGIN; $(sed -n '/^INSERT/,/;/p' write.sh) CALL work(); $(cat 001.sql)
		INSERT INTO migrations VALUES ('002.sql'); COMMIT\"" >batch.sh
	overlap TERM COMMIT batch.sh migrate.sh`, appliedByTheFirst),
	// This is what the page warns of: the read comes before the fence.
	shellCheck(`
	sed -e '/^SELECT/d' -e "/^BEGIN/r /dev/stdin" migrate.sh < <(grep ^SELECT migrate.sh) >read-first.sh
	overlap TERM COMMIT read-first.sh read-first.sh`, "exit code 0, version 2"),
	// Without COMMIT, the server rolls back, and the next holder applies the file.
	shellCheck(`{ cat 001.sql; echo 'CALL work();'; } >002.sql; overlap TERM CALL migrate.sh migrate.sh`,
		"exit code 0, version 1"),
	shellCheck(`LOCKD_FENCE=1 sh migrate.sh 001.sql 2>&1 | grep -o $refusal; stored`, "stale_token\n1"),
)

var namesThatDifferInCase = shellCheck(`sed s,prod/db,prod/DB, write.sh | LOCKD_FENCE=1 sh -s 90; stored`, "90")

// schemaChange shows what the page warns of: the next holder comes in between, and is overwritten.
var schemaChange = shellCheck(`
	sed '/^UPDATE/i ALTER TABLE settings ADD note text;\nsystem LOCKD_FENCE=14 sh write.sh 92' write.sh >alter.sh
	LOCKD_FENCE=13 sh alter.sh 91; sql 'SELECT max(token) FROM fences'; stored`, "14\n91")

var withoutBail = shellCheck(`sed s/-bail// write.sh | LOCKD_FENCE=1 sh -s 90 2>log; stored`, "90")
