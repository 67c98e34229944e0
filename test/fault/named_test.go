package fault

import "testing"

// The disk of n3 is gone.
const emptiedMember = `n3$ systemctl stop lockd && mv /var/lib/lockd/cluster.json /run/ && mkdir /run/empty
	n3$ empty() { refused 'belongs to no cluster.*mount the volume.*member replace' timeout 20 "$@"; }
	n3$ printf 'data-dir: /run/empty\n' >/etc/lockd/n3.yaml && empty lockd --config /etc/lockd/n3.yaml
	n3$ empty lockd --data-dir /run/empty
	n3$ refused 'is for the installed one' timeout 20 lockd --dev --data-dir /var/lib/lockd
	n3$ test -z "$(ls /run/empty)" && mv /run/cluster.json /var/lib/lockd/ && systemctl start lockd
	n1? lockctl check`

// n1 also runs the only node of a second cluster, which has the same name.
const secondCluster = `n1$ printf 'data-dir: /run/b\nlisten: 10.0.0.1:7510\npeer-advertise: 10.0.0.1:7511\n' >b.yaml
	n1$ lockd --config b.yaml --initial-cluster n1=10.0.0.1:7511 &>b.log & second=$!
	n1? lockctl --addr unix:/run/b/lockd.sock user add ci --allow admin --file b.lockd
	n1$ starts() { echo $(journalctl | grep -c 'lockd: serving') $(grep -c 'lockd: serving' b.log); }`

const membersOfTheOtherCluster = `n1$ other() { refused 'works only on the cluster of this machine' lockctl "$@"; }
	n1$ both() { other "$@" --credentials b.lockd && other "$@" --addr https://10.0.0.1:7510; }
	n1$ both member list && both member invite n9 && both member replace n3 && both member remove n2 n3 && both ca
	n1$ other member list --addr https://10.0.0.4:7410 && other member list --credentials missing.lockd
	n1$ other member list --socket /run/lockd/lockd.sock --addr unix:/run/b/lockd.sock
	n1$ other member list --socket /run/b/lockd.sock --credentials ci.lockd
	n1$ own() { "$@" 2>said | grep n3 && ! grep . said; }
	n1$ own lockctl member list --credentials ci.lockd && own lockctl member list --credentials "$(<ci.lockd)"
	n1$ own lockctl member list --addr https://10.0.0.2:7410 && own lockctl member list --addr https://localhost:7410/
	n1$ lockctl member list --addr https://10.0.0.1:7510,https://10.0.0.2:7410 2>&1 | grep 'no member at .*:7510'
	n1$ LOCKD_SOCKET=/run/b/lockd.sock lockctl member list 2>&1 | grep 'only lockd reads LOCKD_SOCKET'
	n1$ refused 'credentials has no effect' lockctl user refresh ci.lockd --credentials b.lockd
	n1$ for flag in addr credentials socket; do refused "$flag is empty" lockctl member list --$flag ''; done
	n1$ sed 's/:7410/:7419/g' ci.lockd >moved.lockd && own lockctl member list --credentials moved.lockd
	n1$ own env LOCKD_CREDENTIALS=ci.lockd lockctl member list
	n1$ LOCKD_CREDENTIALS=b.lockd lockctl member list 2>said | grep n3 && grep 'ignores LOCKD_CREDENTIALS' said
	n1$ sed 's/.*"token":"\([^"]*\)".*/\1/' ci.lockd >token && lockctl ca >ca.pem
	n1$ variables='LOCKD_ADDR=https://10.0.0.1:7410 LOCKD_TOKEN_FILE=token LOCKD_CACERT=ca.pem'
	n1$ refused 'override --credentials' env $variables lockctl list --credentials b.lockd`

const restartsOfTheOtherNode = `n1$ refused 'has no data of a node' lockd restart --data-dir /var/lib/lokcd
	n1$ refused 'has no data of a node' env LOCKD_DATA_DIR=/run/typo lockd restart
	n1$ refused 'another node, with the name n1' lockd restart --name n2
	n1$ refused 'another node' lockd restart --config b.yaml --socket /run/lockd/lockd.sock
	n1$ lockd restart --config b.yaml && lockd --config b.yaml restart && lockd restart --data-dir /run/b
	n1$ lockd restart --data-dir /run/b --listen :7610 | grep 'listen has no effect'
	n1$ LOCKD_DATA_DIR=/run/b lockd restart
	n1$ LOCKD_SOCKET=/run/b/lockd.sock lockd restart
	n1$ test "$(starts)" = '1 7' && kill $second && wait $second
	n1$ refused 'found no running node' lockd restart --config b.yaml
	n1$ refused 'found no running node' lockd restart --data-dir /run/b
	n1$ test "$(starts)" = '1 7' && LOCKD_DATA_DIR=/var/lib/lockd lockd restart && test "$(starts)" = '2 7'
	n1$ (cd /etc/lockd && lockd restart --config lockd.yaml) >said && ! grep Warning said
	n1$ echo 'name: n2' >vague.yaml && refused 'another node, with the name n1' lockd restart --config vague.yaml
	n1$ sed 's|/run/b|b|' b.yaml >vague.yaml && refused 'another node' lockd restart --config vague.yaml
	n1$ echo 'log-level: info' >vague.yaml && lockd restart --config vague.yaml | grep 'does not say where'`

const withoutALeader = `n2$ systemctl stop lockd
	n3$ systemctl stop lockd
	n1$ lockctl ca --credentials ci.lockd | grep CERTIFICATE
	n1$ lockctl member list --credentials moved.lockd | grep n3`

const setUpOfTheOtherNode = `n1$ refused 'no effect before "init"' lockd --data-dir /run/c init
	n1$ refused 'service, which has its data in /var/lib/lockd' env LOCKD_DATA_DIR=/run/c lockd init
	n1$ lockd --data-dir /run/b --name n2 set-aside 2>&1 | grep 'Moved .* /run/b/'`

// Debian resolves the machine's own name to 127.0.1.1.
const ownNameOnDebian = `n4$ echo '127.0.1.1 box' >>/etc/hosts && make install && echo 'listen: box:7410' >>/etc/lockd/lockd.yaml
	n4$ closed='no other machine can connect to box:7410, because listen box:7410 opens only 127.0.1.1:7410'
	n4$ lockd check-config >said && grep "Warning: $closed" said
	n4$ LOCKD_ALLOW_HOST=lb lockd init >said && grep "Warning: $closed" said && grep 'not get LOCKD_ALLOW_HOST' said
	n4? refused "WARNING.*$closed" lockctl check
	n4$ python3 -m http.server --bind 10.0.0.4 7410 &>/dev/null & proxy=$!
	n4? lockd check-config >said && ! grep "$closed" said
	n4$ kill $proxy; wait $proxy || true
	n4$ sed -i 's/^listen: .*/listen: localhost:7410/' /etc/lockd/lockd.yaml && lockd restart
	n4$ lockd check-config | grep 'Warning: no other machine can use this node'
	n4? lockctl check | grep 'OK.*warning: no other machine can use n1'
	n4$ sed -i 's/^listen: .*/peer-advertise: box:7411/' /etc/lockd/lockd.yaml && lockd restart
	n4$ lockd check-config >said && ! grep Warning said
	n4? lockctl check >said && ! grep -i warning said
	n4$ echo 'advertise: https://10.0.0.4:7419' >>/etc/lockd/lockd.yaml && lockd restart
	n4$ lockd check-config | grep 'Warning: the node advertises 10.0.0.4:7419, but listens on :7410'
	n4? lockctl check | grep 'warning: n1 advertises 10.0.0.4:7419, where nothing listens'
	n4$ { lockctl fence --dir '~/fence' x 1 -- true 2>&1 || true; } | grep 'expands neither'`

func TestOperationsDoWhatWasNamedOrRefuse(t *testing.T) {
	inMemoryAndParallel(t)
	needNamespaces(t)
	s := newSite(t)
	for _, lines := range []string{
		threeMembers, refused, emptiedMember, secondCluster, membersOfTheOtherCluster, restartsOfTheOtherNode,
		setUpOfTheOtherNode, withoutALeader, ownNameOnDebian,
	} {
		s.run(lines)
	}
}
