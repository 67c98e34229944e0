package lockctl

import (
	"testing"

	"lockd/test/real"
)

func TestATokenExpires(t *testing.T) {
	runSteps(t, real.Start(t, binaries, 1), shellCheck(`
		lockctl user add ci --allow 'lock *' --for 3d 2>&1 | grep -c 'the new token expires at'
		lockctl check >/dev/null; echo unused $?
		lockctl --credentials ci.lockd list >/dev/null
		await '! lockctl check'; lockctl check | grep -c 'WARNING: the token of ci is in use and expires'
		lockctl user add ci --allow 'lock *' --for 3d 2>/dev/null; echo repeated $?
		lockctl user add ci --allow 'lock *' --for 4d 2>/dev/null; echo longer $?
		lockctl user rotate ci --file short.lockd --for 1s --now 2>/dev/null
		await '! lockctl --credentials short.lockd list'
		lockctl --credentials short.lockd run job -- true 2>&1 | grep -c 'the token expired at'
		await 'lockctl user list | grep "^ci  *0 .* expired 2"'
		lockctl can ci lock job 2>&1 | grep -c 'token of ci expired'
		lockctl user rotate ci --file long.lockd --forever 2>/dev/null
		lockctl user list | grep -c '^ci .* never'
		lockctl user rotate ci --file next.lockd 2>&1 | grep -c 'former token works for a week.*--now'
		for flags in '--for 90' '--until yesterday' '--for 1h --until tomorrow' '--for 1h --forever'; do
			lockctl user rotate ci --file bad.lockd $flags 2>/dev/null; echo $? $(ls bad.lockd 2>/dev/null)
		done`, "1\nunused 0\n1\nrepeated 0\nlonger 1\n1\n1\n1\n1\n64\n64\n64\n64"))
}

func TestTheCommandsOfUserRemoveLiftAllThatTheUserLeaves(t *testing.T) {
	runSteps(t, real.Start(t, binaries, 1), shellCheck(`
		exec 2>/dev/null
		lockctl user add ci --allow 'break *'
		lockctl hold others --reason stays >/dev/null
		lockctl freeze stage --reason stays >/dev/null
		(
			export LOCKD_CREDENTIALS=ci.lockd
			lockctl hold 'prod/$(touch ran)' --literal --reason '; touch ran'
			lockctl run --keep-on-failure 1h db -- false
			lockctl key acquire deploy --persistent --run-id r
			lockctl freeze prod --reason weekend
			lockctl lock acquire leased --ttl 1m --run-id r
		) >/dev/null
		lockctl user remove ci 2>&1 | grep '^    lockctl ' >lift.sh
		wc -l <lift.sh; sh -e lift.sh >/dev/null; echo $? $(ls ran)
		lockctl list -o json | grep -E -o '"(ref|key)": ".*"'
		lockctl freezes -o plain | cut -f1`, "4\n0\n\"ref\": \"leased\"\n\"ref\": \"others\"\nstage"))
}
