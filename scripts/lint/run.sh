#!/usr/bin/env bash
# Runs ruff, ESLint, Checkstyle and ShellCheck on each Python, TypeScript, JavaScript, Java and shell
# file that exempt.txt does not list. It installs the linters first, and needs no git history.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

ruff_version=0.16.9
here=scripts/lint
# The dot keeps "go list ./..." away from the Go files that some npm packages contain.
tools=$PWD/build/.lint

install_ruff() {
	PATH=$tools/ruff-$ruff_version/bin:$PATH
	[[ -x $tools/ruff-$ruff_version/bin/ruff ]] && return
	if command -v micromamba >/dev/null; then
		micromamba create -q -y --no-deps -p "$tools/ruff-$ruff_version" -c conda-forge "ruff=$ruff_version" >/dev/null
	elif ! command -v ruff >/dev/null; then
		echo "ruff is missing: run 'pipx install ruff==$ruff_version', or install micromamba" >&2
		return 1
	fi
}

install_eslint() {
	cp "$here"/{eslint.config.mjs,package.json,package-lock.json} "$tools"
	cmp -s "$here/package-lock.json" "$tools/installed.json" && return
	npm ci --prefix "$tools" --prefer-offline --ignore-scripts --no-audit --no-fund --loglevel error >/dev/null
	cp "$here/package-lock.json" "$tools/installed.json"
}

# new_files prints the files that neither .gitignore nor exempt.txt names. To an empty repository
# all files are untracked, so this also works in a source archive.
new_files() {
	git init -q --bare "$tools/empty.git"
	git --git-dir="$tools/empty.git" --work-tree=. ls-files -z --others --exclude-standard |
		tr '\0' '\n' | grep -v -x -F -f "$here/exempt.txt"
}

# linter_of sets linter from the extension of a file, or else from its first line.
linter_of() {
	local first=''
	case ${1##*/} in
	*.py | *.pyi) linter=ruff ;;
	*.[jt]s | *.[cm][jt]s | *.[jt]sx) linter=eslint ;;
	*.java) linter=checkstyle ;;
	*.sh | *.bash) linter=shellcheck ;;
	*)
		[[ -f $1 ]] && { read -r -n 200 first <"$1" || true; }
		case "$first " in
		'#!'*[/\ ]python*) linter=ruff ;;
		'#!'*[/\ ]node\ *) linter=eslint ;;
		'#!'*[/\ ]sh\ * | '#!'*[/\ ][bd]ash\ *) linter=shellcheck ;;
		*) linter='' ;;
		esac
		;;
	esac
}

scripts/deps check lint
mkdir -p "$tools"
install_ruff
install_eslint

files=$(new_files)
python=() javascript=() java=() shell=()
while IFS= read -r file; do
	linter_of "$file"
	case $linter in
	ruff) python+=("$file") ;;
	eslint) javascript+=("$file") ;;
	checkstyle) java+=("$file") ;;
	shellcheck) shell+=("$file") ;;
	esac
done <<<"$files"

code=0
((${#python[@]} == 0)) || ruff check --quiet --no-cache --config "$here/ruff.toml" "${python[@]}" || code=1
((${#javascript[@]} == 0)) ||
	"$tools/node_modules/.bin/eslint" --max-warnings 0 --config "$tools/eslint.config.mjs" "${javascript[@]}" || code=1
((${#java[@]} == 0)) || checkstyle -c "$here/checkstyle.xml" "${java[@]}" || code=1
((${#shell[@]} == 0)) || shellcheck "${shell[@]}" || code=1
echo "checked ${#python[@]} Python, ${#javascript[@]} TypeScript or JavaScript, ${#java[@]} Java, and ${#shell[@]} shell files"
exit $code
