package lockctl

import (
	"testing"

	"lockd/test/real"
)

// secretHelpers makes one secret of each form. "leaks" prints the lines of its command's output that contain one.
const secretHelpers = `
	token=lockd_MARKERMARKERMARKERMARKERMARKERMARKERMARKERMARKER
	key=lockd_key_0123abcd.MARKERMARKERMARKERMARKERMARKERMARKERMARKER0
	pem=$'-----BEGIN PRIVATE KEY-----\nMARKER\n-----END PRIVATE KEY-----'
	leaks() { timeout 20 "$@" >out 2>&1 && echo "succeeded: $*"; grep MARKER out; true; }
`

func TestLockctlRepeatsNoSecret(t *testing.T) {
	runSteps(t, real.Start(t, binaries, 1), shellCheck(secretHelpers+`
		for secret in "$token" "$key" "$pem" "{\"token\":\"$token" "Bearer $token"; do
			for setting in credentials addr token-file cacert client-cert client-key timeout output; do
				leaks lockctl "--$setting=$secret" list
			done
			for variable in CREDENTIALS ADDR TOKEN_FILE CACERT CLIENT_CERT CLIENT_KEY; do
				leaks env "LOCKD_$variable=$secret" lockctl list
			done
			leaks lockctl lock release a "--token=$secret"
			leaks lockctl list "--bearer=$secret"
			leaks lockctl user refresh -- "$secret"
		done
		for address in http://ci:MARKER@127.0.0.1:1 ci:MARKER@127.0.0.1:1 http://MARKER@127.0.0.1:1; do
			leaks lockctl --addr $address list
			leaks lockctl --addr $address check
		done
		leaks lockctl run job -- sh -c 'lockctl list -o json; exit 3' -pMARKER
		leaks lockctl run job -- ./missing -pMARKER
		lockctl history job -o json | grep MARKER; echo done`, "done"))
}

func TestLockdRepeatsNoSecret(t *testing.T) {
	runSteps(t, real.Start(t, binaries, 1), shellCheck(secretHelpers+`
		lockd=`+binaries.Lockd()+`
		for secret in "$token" "$key" "$pem"; do
			for setting in cluster-key tls-cert tls-key config name; do
				leaks $lockd --dev --data-dir data --listen 127.0.0.1:0 "--$setting=$secret"
			done
			leaks env "LOCKD_CLUSTER_KEY=$secret" $lockd check-config --data-dir data
			leaks $lockd --data-dir data -- "$secret"
		done
		LOCKD_CLUSTER_KEY=$key $lockd --data-dir data 2>&1 | grep -c 'a file name belongs there'`, "1"))
}
