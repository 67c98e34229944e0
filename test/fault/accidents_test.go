package fault

import "testing"

const threeMembers = `n1,n2,n3$ make install
	n1$ lockd init
	n2,n3$ sudo lockd join ADDRESS TOKEN
	n1,n2,n3? lockctl check | grep 'OK.*3 of 3'
	n1$ lockctl user add ci --allow 'lock prod' --file ci.lockd`

// "refused" succeeds if its command fails with these words.
const refused = `n1,n2,n3,n4$ refused() { local words=$1 out; shift; ! out=$("$@" 2>&1) && grep -- "$words" <<<"$out" || ! echo "$out"; }`

// A firewall's reload keeps the open connections.
//
// Without --foreground, timeout sends TERM twice. The second can kill "lockd restart" before it releases its lock.
const newConnections = `n1,n2,n3$ close() { iptables -A INPUT -p tcp --syn --dport $1 -j REJECT; }
	n3$ close 7411
	n1,n2,n3? refused 'WARNING.*no new connection reaches n3' lockctl check
	n1$ lockctl status 2>&1 | grep 'n2 reports: no new connection reaches n3'
	n3$ lockd check-config | grep 'Warning: n1 reports: no new connection reaches n3'
	n1$ curl -s --unix-socket /run/lockd/lockd.sock localhost/metrics | grep '^lockd_connection_obstacles 1'
	n3$ pid=$(</run/lockd.pid); lockd restart >waits 2>&1 &
	n3? grep 'Waiting: n1 reports: no new connection reaches n3' waits
	n3$ kill -0 $pid && iptables -F && wait $! && ! kill -0 $pid
	n1? lockctl check

	n2$ close 7410
	n1? refused 'the client port of n2' lockctl check
	n2$ iptables -F

	n1$ cp /var/lib/lockd/cluster.key kept.key && lockd key >/var/lib/lockd/cluster.key
	n2? refused 'n1 reports: the next start would leave the cluster' lockctl check
	n1? refused 'Waiting.*would leave the cluster' timeout --foreground 2 lockd restart
	n1$ cp kept.key /var/lib/lockd/cluster.key

	n2$ openssl req -x509 -newkey ed25519 -nodes -days 3 -subj /CN=n2 -addext subjectAltName=DNS:n2.test -keyout node.key -out node.crt
	n2$ install -o lockd -m 600 node.crt node.key /etc/lockd/ && sed -i 's/^#tls-/tls-/' /etc/lockd/lockd.yaml
	n2$ lockd check-config >said && ! grep 'clients refuse' said && grep 'Warning.*expires' said
	n2$ lockd restart
	n1? refused 'certificate of n2 expires' lockctl check
	n4$ bin/lockctl --credentials ci.lockd --addr https://10.0.0.2:7410 list
	n2$ echo 'advertise: https://n2.test:7410' >>/etc/lockd/lockd.yaml && lockd restart
	n1? lockctl check --expiry-warning 24h
	n2$ sed -i -e 's/^tls-/#&/' -e /^advertise/d /etc/lockd/lockd.yaml && lockd restart`

const rootOnAMember = `n1$ systemctl stop lockd
	n1$ refused 'this machine is a member.*--config' timeout 10 lockd --log-level debug && test ! -e lockd-data
	n1$ mkdir /run/lockd; lockd --dev --data-dir apart & until test -S apart/lockd.sock -o -S /run/lockd/lockd.sock; do sleep 0.1; done
	n1$ test ! -e /run/lockd/lockd.sock && kill $! && wait $!
	n1$ chown root /var/lib/lockd/wal/*
	n1$ refused 'belongs to root.*chown -R lockd: /var/lib/lockd' lockd check-config
	n1$ ! systemctl start lockd && journalctl | tail -1 | grep 'chown -R lockd: /var/lib/lockd'
	n1$ chown -R lockd: /var/lib/lockd && systemctl start lockd
	n1? lockctl check`

const newAddresses = `n1,n2,n3$ move() { ip -4 addr flush dev eth0 && ip addr add $1/24 dev eth0; }
	n3$ move 10.0.0.13
	n2? lockctl check && lockctl member list | grep 10.0.0.13:7411
	n1$ systemctl stop lockd && move 10.0.0.11 && systemctl start lockd
	n2? lockctl check && lockctl member list | grep 10.0.0.11:7411
	n4? bin/lockctl --credentials ci.lockd --addr https://10.0.0.11:7410 run prod/x -- true

	n3$ echo 'peer-advertise: 10.0.0.13:7411' >>/etc/lockd/lockd.yaml
	n3$ systemctl stop lockd && move 10.0.0.23 && systemctl start lockd
	n3? journalctl | grep 'does not have the address.*set peer-advertise'
	n1? lockctl status 2>&1 | grep 'its last connection came from 10.0.0.23'
	n3$ move 10.0.0.13
	n2? lockctl check`

// n1 can tell a firewall from a stopped node only if it is connected to n3. A successful check on n1 proves that.
const joinBehindAFirewall = `n1? lockctl check | grep 'OK.*3 of 3'
	n3$ close 7411
	n4$ make install
	n1$ lockctl member invite n4 | grep -o 'lockd join.*' >line
	n4$ refused 'n3 is running, but accepts no new connections' $(<line)`

func TestOperationsMeetOrdinaryAccidents(t *testing.T) {
	inMemoryAndParallel(t)
	needNamespaces(t)
	s := newSite(t)
	for _, lines := range []string{
		threeMembers, refused, newConnections, rootOnAMember, newAddresses, joinBehindAFirewall,
	} {
		s.run(lines)
	}
}
