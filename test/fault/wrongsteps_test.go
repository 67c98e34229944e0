package fault

import (
	"testing"

	"lockd/test/real"
)

// These wrong steps need the installed service, TLS or a network. test/e2e has the others.

const unreadableConfig = `n3$ pid=$(</run/lockd.pid); cp -p /etc/lockd/lockd.yaml good.yaml
	n3$ (umask 077; rm /etc/lockd/lockd.yaml; cat good.yaml >/etc/lockd/lockd.yaml)
	n3$ refused 'The service runs as the user lockd' lockd restart && kill -0 $pid
	n1? refused 'n3 reports: the next start would fail.*permission denied' lockctl check
	n3$ cp -p good.yaml /etc/lockd/lockd.yaml && lockd restart`

const reinstalledFounder = `n1$ systemctl stop lockd; find /var/lib/lockd -mindepth 1 -delete
	n1$ refused 'is contacting this machine.*member replace' lockd init
	n2$ lockctl member replace n1
	n1$ sudo lockd join ADDRESS TOKEN
	n2? lockctl check`

const onALaptop = `n4$ refused LOCKD_CREDENTIALS bin/lockctl list --timeout 1s
	n4$ LOCKD_CREDENTIALS=ci.lockd bin/lockctl ca >lockd-ca.pem
	n4$ openssl s_client -connect 10.0.0.1:7410 -CAfile lockd-ca.pem -verify_return_error </dev/null | openssl x509 -noout -fingerprint -sha256
	n1$ lockd key >second.key
	n1,n2,n3$ cat second.key >>$(lockd check-config | sed -n 's/^cluster key: *//p') && systemctl reload lockd
	n1? lockctl ca >lockd-ca.pem && test $(grep -c BEGIN lockd-ca.pem) = 2
	n4? refused 'would lack the CA' bin/lockctl user refresh ci.lockd
	n4$ bin/lockctl user refresh ci.lockd --cacert lockd-ca.pem
	n4$ LOCKD_CREDENTIALS=$(<ci.lockd) bin/lockctl ca | cmp - lockd-ca.pem
	n1$ lockctl user rotate ci --file second.lockd
	n1$ refused 'rotation of the cluster key is under way' lockctl user rotate ci --file third.lockd
	n4$ bin/lockctl --credentials ci.lockd run prod/x -- true`

const smallMTU = `n4$ make install
	n1$ lockctl member invite n4 | grep -o 'lockd join.*' >line
	n1$ iptables -A INPUT -s 10.0.0.4 -m length --length 1401:65535 -j DROP
	n4$ refused 'port is open, but the handshake stalled.*MTU' $(<line)
	n4$ ip link set eth0 mtu 1400 gso_max_segs 1 && $(<line)`

const lostAddress = `n3$ metrics() { curl -s --unix-socket /run/lockd/lockd.sock localhost/metrics; }
	n3$ ip -4 addr flush dev eth0
	n3? metrics | grep 'task_failing{task="address"} 1'
	n3? refused 'n3 reports: its machine has lost the address' lockctl check
	n3$ ip addr add 10.0.0.3/24 dev eth0
	n3? metrics | grep 'task_failing{task="address"} 0' && lockctl check`

// jobsOnACutFollower runs three jobs on n3: through its socket, through its port, where the job learns the
// other nodes, and with all addresses. The last two have shorter TTLs, so they would lose their locks first.
// The cut waits until the jobs have asked for the voters twice. The first question may follow the grant, and gets
// an empty list if the node is still collecting the addresses for another job.
const jobsOnACutFollower = `n1? lockctl leader transfer n1; lockctl check | grep 'OK: leader n1'
	n3$ job() { lockctl run "$@" -- sh -c 'echo >>held; until test -e finish; do sleep 0.1; done' &>>jobs.log; }
	n3$ job prod/a --ttl 25s --addr unix:/run/lockd/lockd.sock & socket=$!
	n3$ job prod/b --ttl 20s --credentials ci.lockd --addr https://10.0.0.3:7410 & port=$!
	n3$ job prod/c --ttl 20s --credentials ci.lockd & all=$!
	n3? test $(wc -l <held) = 3
	n3$ sleep 6
	n3$ for port_of in --sport --dport; do iptables -A INPUT -s 10.0.0.1 -p tcp $port_of 7411 -j DROP; done
	n3? ! kill -0 $socket
	n3$ touch finish; cat jobs.log; for pid in $socket $port $all; do wait $pid; printf '%d ' $?; done; echo exits
79 0 0 exits
	n2$ lockctl run --wait 1m prod/a -- true`

func TestInstalledNodesRefuseWrongSteps(t *testing.T) {
	runOnThreeMembers(t, unreadableConfig, reinstalledFounder, lostAddress, onALaptop, smallMTU)
}

func TestAHolderThatUsesOnlyACutFollowerLosesItsLock(t *testing.T) {
	runOnThreeMembers(t, jobsOnACutFollower)
}

func runOnThreeMembers(t *testing.T, scripts ...string) {
	s := newThreeMembers(t)
	for _, lines := range scripts {
		s.run(lines)
	}
}

// newThreeMembers returns a site with a cluster on n1, n2 and n3. It skips a short test.
func newThreeMembers(t *testing.T) *site {
	if !real.Long() {
		t.Skip("part of 'make fault'")
	}
	real.NeedTools(t, "fault", "curl", "openssl", "setpriv", "useradd")
	inMemoryAndParallel(t)
	needNamespaces(t)
	s := newSite(t)
	s.run(threeMembers)
	s.run(refused)
	return s
}

// withoutSystemd has root run the installed node in the foreground, where nothing creates the unit's directories.
const withoutSystemd = `n1$ rmdir /run/systemd/system
	n1$ set_line() { sed -i "/^${1%%:*}:/d" /etc/lockd/lockd.yaml && echo "$1" >>/etc/lockd/lockd.yaml; }
	n1$ make install && set_line 'audit-log: /var/log/audit.jsonl'
	n1$ refused 'cannot write to /var/log' lockd check-config && sed -i /^audit-log/d /etc/lockd/lockd.yaml
	n1$ lockd init &>node.log &
	n1? lockctl check
	n1$ sed -i 's/^#audit-log/audit-log/' /etc/lockd/lockd.yaml && lockd check-config && lockd restart
	n1$ lockctl run x -- true
	n1? grep -q '"ref":"x"' /var/log/lockd/audit.jsonl
	n1$ mv /var/log/lockd /var/log/moved && refused '/var/log/lockd does not exist' lockd restart
	n1$ mv /var/log/moved /var/log/lockd
	n1? lockctl check
	n1$ set_line 'audit-log: /var/log/audit.jsonl' && refused 'cannot write to /var/log' lockd restart
	n1$ set_line 'audit-log: /var/lib/lockd/cluster.json' && refused 'not an audit log' lockd restart
	n1$ sed -i /^audit-log/d /etc/lockd/lockd.yaml
	n1$ set_line 'listen: 10.0.0.1:443' && refused 'permission denied' lockd check-config
	n1$ sed -i /^listen/d /etc/lockd/lockd.yaml
	n1$ set_line 'socket: /run/lockd/lockd.sock' && refused '/run/lockd does not exist' lockd check-config
	n1$ sed -i /^socket/d /etc/lockd/lockd.yaml && lockd restart && lockctl run x -- true`

func TestOperationsWithoutSystemd(t *testing.T) {
	inMemoryAndParallel(t)
	needNamespaces(t)
	s := newSite(t)
	s.run(refused)
	s.run(withoutSystemd)
}
