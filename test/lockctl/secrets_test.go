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
	base64=eyJ0b2tlbiI6IMARKER/x+y==
	leaks() { timeout 20 "$@" >out 2>&1 && echo "succeeded: $*"; grep MARKER out; true; }
`

func TestLockctlRepeatsNoSecret(t *testing.T) {
	runSteps(t, real.Start(t, binaries, 1), shellCheck(secretHelpers+`
		for secret in "$token" "$key" "$pem" "{\"token\":\"$token" "Bearer $token" $base64 "$base64$(printf %0300d 0)"; do
			for setting in credentials addr token-file cacert client-cert client-key; do
				leaks lockctl "--$setting=$secret" list
				leaks lockctl --addr https://127.0.0.1:1 --client-cert /etc/hosts --client-key /etc/hosts "--$setting=$secret" list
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
			leaks lockctl --addr $address --cacert /etc/hosts list
		done
		leaks lockctl run job -- sh -c 'lockctl list -o json; exit 3' -pMARKER
		leaks lockctl run job -- ./missing -pMARKER
		lockctl history job -o json | grep MARKER; echo done`, "done"))
}

func TestLockdRepeatsNoSecret(t *testing.T) {
	runSteps(t, real.Start(t, binaries, 1), shellCheck(secretHelpers+`
		lockd=`+binaries.Lockd()+`
		for secret in "$token" "$key" "$pem" $base64; do
			for setting in cluster-key tls-cert tls-key; do
				others="--data-dir data --listen 127.0.0.1:0"
				case $setting in tls-cert) others+=" --tls-key /etc/hosts" ;; tls-key) others+=" --tls-cert /etc/hosts" ;; esac
				jq -n --arg secret "$secret" "{\"$setting\": \$secret}" >lockd.yaml
				for command in --dev check-config init recover; do
					leaks $lockd $command $others "--$setting=$secret"
					leaks $lockd $command $others --config lockd.yaml
				done
			done
			leaks env "LOCKD_CLUSTER_KEY=$secret" $lockd check-config --data-dir data
		done
		LOCKD_CLUSTER_KEY=$key $lockd --data-dir data 2>&1 | grep -c 'a file name belongs there'`, "1"))
}
