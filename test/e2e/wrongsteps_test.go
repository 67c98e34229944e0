package e2e

import (
	"path/filepath"
	"reflect"
	"runtime"
	"testing"

	"lockd/test/real"
)

// wrongSteps tries each command that founds, restores, removes, rotates or restarts: twice, interrupted, on the
// wrong node and on a healthy cluster. An attempt follows the advice that it gets, and runs once even if it fills
// several cells. Other tests kill init, join and recover at each write.
var wrongSteps = map[string]struct{ twice, interrupted, wrongNode, healthy cell }{
	"lockd init": {
		twice:       cell{short(allOnAMember)},
		interrupted: cell{long(initKilled)},
		wrongNode: cell{
			short(foundOnListedNode), short(foundWhileListedNodesAreDown), long(foundOnReinstalledNode).joined(),
		},
		healthy: cell{short(allOnAMember), short(secondCluster).joined()},
	},
	"lockd init --from": {
		twice:       cell{long(restoreTwice)},
		interrupted: cell{long(restoreKilled)},
		wrongNode:   cell{short(foundOnListedNode), short(restoreWhileDown), short(restoreWithSpares)},
		healthy:     cell{short(allOnAMember)},
	},
	"lockd with initial-cluster": {
		twice:       cell{long(startTwice)},
		interrupted: cell{long(firstStartKilled)},
		wrongNode:   cell{long(startAsAnother)},
		healthy:     cell{long(firstStartKilled)},
	},
	"lockd join": {
		twice:       cell{long(joinTwice).joined()},
		interrupted: cell{long(joinKilled).joined()},
		wrongNode:   cell{long(replaceTwice).joined(), short(secondCluster).joined()},
		healthy:     cell{long(joinTwice).joined()},
	},
	"lockd recover": {
		twice:       cell{long(recoverTwice), short(recoverEverywhere).joined()},
		interrupted: cell{long(recoverKilled)},
		wrongNode:   cell{short(foundOnListedNode), long(recoverWhileDown), short(clientsAfterWrongRecovery)},
		healthy:     cell{short(allOnAMember), long(recoverWhilePaused), short(restartAfterWrongRecovery)},
	},
	"lockd set-aside": {
		twice:       cell{short(wrongMember)},
		interrupted: cell{long(setAsideKilled).joined()},
		wrongNode:   cell{short(wrongMember)},
		healthy:     cell{short(allOnAMember)},
	},
	"lockd restart": {
		twice:       cell{long(restartBroken)},
		interrupted: cell{long(restartBroken), long(restartInterrupted)},
		wrongNode:   cell{long(restartNeededNode)},
		healthy:     cell{long(restartAllAtOnce)},
	},
	"a rotation of the cluster key": {
		twice:       cell{long(rotationBegunAgain).joined()},
		interrupted: cell{long(rotationBegunAgain).joined()},
		wrongNode:   cell{short(skippedRound).joined()},
		healthy:     cell{long(rotationBegunAgain).joined()},
	},
	"a rotation of tls-cert": {
		twice:       cell{long(certificateHalfReplaced)},
		interrupted: cell{long(certificateHalfReplaced)},
		wrongNode:   cell{none("members do not use it among themselves; test/fault tries one for another name")},
		healthy:     cell{long(certificateHalfReplaced)},
	},
	"lockctl thaw": {
		twice:       cell{long(thawInterrupted)},
		interrupted: cell{long(thawInterrupted)},
		wrongNode:   cell{short(restoreWhileDown), short(forcedThaw)},
		healthy:     cell{short(allOnAMember)},
	},
	"lockctl snapshot save": {
		twice:       cell{long(backupInterrupted)},
		interrupted: cell{long(backupInterrupted)},
		wrongNode:   cell{short(secondCluster).joined()},
		healthy:     cell{long(backupInterrupted)},
	},
	"lockctl member invite": {
		twice:       cell{long(joinTwice).joined()},
		interrupted: cell{long(joinTwice).joined()},
		wrongNode:   cell{short(secondCluster).joined()},
		healthy:     cell{short(allOnAMember)},
	},
	"lockctl member remove": {
		twice:       cell{long(removeInterrupted).joined()},
		interrupted: cell{long(removeInterrupted).joined()},
		wrongNode:   cell{short(wrongMember)},
		healthy:     cell{short(allOnAMember)},
	},
	"lockctl member replace": {
		twice:       cell{long(replaceTwice).joined()},
		interrupted: cell{long(joinKilled).joined()},
		wrongNode:   cell{long(replaceWrongMember).joined()},
		healthy:     cell{long(replaceTwice).joined()},
	},
	"lockctl user add": {
		twice:       cell{short(usersTwice)},
		interrupted: cell{long(addInterrupted)},
		wrongNode:   cell{long(fileOfAnotherCluster)},
		healthy:     cell{short(usersTwice)},
	},
	"lockctl user rotate": {
		twice:       cell{short(usersTwice), long(rotationBegunAgain).joined()},
		interrupted: cell{short(rotateInterrupted), long(rotateToFullDisk)},
		wrongNode:   cell{none(sameUsers)},
		healthy:     cell{short(usersTwice)},
	},
	"lockctl user refresh": {
		twice:       cell{short(usersTwice)},
		interrupted: cell{long(refreshInterrupted)},
		wrongNode:   cell{long(fileOfAnotherCluster)},
		healthy:     cell{short(usersTwice)},
	},
	"lockctl user remove": {
		twice:       cell{long(removeLastAdmin).joined()},
		interrupted: cell{long(removeLastAdmin).joined()},
		wrongNode:   cell{none(sameUsers)},
		healthy:     cell{long(removeLastAdmin).joined()},
	},
}

const sameUsers = "all members have the same users, and the command reads nothing on its machine"

type cell []attempt

// An attempt begins with a healthy cluster.
type attempt struct {
	steps func(*scene)
	// isJoined says that the cluster comes from init and join, and not from a list and a key file.
	isJoined, isLong bool
	// whyNot says why there are no steps.
	whyNot string
}

func short(steps func(*scene)) attempt { return attempt{steps: steps} }
func long(steps func(*scene)) attempt  { return attempt{steps: steps, isLong: true} }
func none(why string) attempt          { return attempt{whyNot: why} }

func (a attempt) joined() attempt {
	a.isJoined = true
	return a
}

// name returns the name of the function with the steps.
func (a attempt) name() string {
	return filepath.Ext(runtime.FuncForPC(reflect.ValueOf(a.steps).Pointer()).Name())[1:]
}

// run checks that the cluster is whole after the steps, has a lock that is newer than its backup, and grants others.
func (a attempt) run(t *testing.T) {
	if a.isLong && !real.Long() {
		t.Skip("takes long: run 'make e2e LENGTH=long'")
	}
	t.Parallel()
	s := newScene(t, a.isJoined)
	a.steps(s)
	s.c.StartAll()
	for _, n := range s.c.Nodes {
		s.lockctl(n, 0, "after-the-backup", "key", "get", "today")
		s.lockctl(n, 0, "", "key", "acquire", "--persistent", "tomorrow", "--run-id=after-the-steps")
	}
}

func TestOneWrongStepNeverHarmsAHealthyCluster(t *testing.T) {
	t.Parallel()
	attempts := make(map[string]attempt)
	for command, row := range wrongSteps {
		for _, c := range []cell{row.twice, row.interrupted, row.wrongNode, row.healthy} {
			if len(c) == 0 {
				t.Errorf("%s: a cell has neither an attempt nor a reason", command)
			}
			for _, a := range c {
				if a.whyNot == "" {
					attempts[a.name()] = a
				}
			}
		}
	}
	for name, a := range attempts {
		t.Run(name, a.run)
	}
}
