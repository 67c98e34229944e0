#!/usr/bin/env bash
# Runs govulncheck on the programs and the SDK. The database comes as a Go module, so the check
# works wherever the build does, and an old commit keeps its result. VULNDB=latest uses the newest one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# govulncheck takes the language version of the standard library from the go in PATH, despite GOTOOLCHAIN.
PATH=$(go env GOROOT)/bin:$PATH

vulndb=${VULNDB:-v0.0.0-20261105234957-e22db6528018}
database=$(mktemp -d)
trap 'rm -rf "$database"' EXIT

source=$(cd "$database" && go mod download -json "golang.org/x/vulndb@$vulndb" | sed -n 's/^.*"Dir": "\(.*\)",$/\1/p')
go -C "$source" run ./cmd/indexdb -vulns data/osv -out "$database"
govulncheck=$(go -C test/tools tool -n govulncheck)

code=0
"$govulncheck" -db "file://$database" ./cmd/... ./client/... >"$database/report" || code=$?
# Exit code 3 means findings. Those in the standard library depend on the Go that is installed,
# so no commit can mend them. They are shown, and fail the check only with VULN_STRICT=1.
if [[ $code == 3 && -z ${VULN_STRICT:-} ]] &&
	[[ $(grep -c '^Vulnerability #' "$database/report") == $(grep -c '^  Standard library' "$database/report") ]] &&
	! grep -q '^  Module: ' "$database/report"; then
	grep -v '^ *#\|Example traces\|More info\|^$' "$database/report"
	echo "WARNING: $(go env GOVERSION) has these vulnerabilities." \
		"Build what you deploy with a Go release that has the fixes."
	exit 0
fi
cat "$database/report"
exit $code
