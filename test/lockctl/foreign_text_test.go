package lockctl

import (
	"testing"

	"lockd/test/real"
)

// shellFlags have each shell read its input as if a person had pasted it.
var shellFlags = map[string]string{"sh": "-i", "bash": "--norc -i", "zsh": "-f -i", "fish": "--no-config"}

// Each name and run id would create the file "ran" if a shell took a part of it for code.
func TestASuggestedCommandCanBePastedIntoEveryShell(t *testing.T) {
	cluster := real.Start(t, binaries, 1)
	for shell, flags := range shellFlags {
		t.Run(shell, func(t *testing.T) {
			needProgram(t, shell)
			runSteps(t, cluster, shellCheck(`
				for name in '=ls' '$(touch ran)' "a\\';touch ran;echo \\'" $'b\u200b\\\';touch ran;\'!' '##[c]'; do
					name=${name}`+shell+`
					lockctl lock acquire --persistent --literal --run-id '$(touch ran)' "$name" >/dev/null || exit
					lockctl why "$name" | grep '^ *lockctl break' | setsid -w `+shell+` `+flags+` >log 2>&1
					lockctl run -n --literal "$name" -- echo free 2>log
				done; test ! -e ran`, "free\nfree\nfree\nfree\nfree"))
		})
	}
}

func TestTheTextOfOthersIsNoCommandForACIRunner(t *testing.T) {
	runSteps(t, real.Start(t, binaries, 1), shellCheck(`
		text='::add-mask::x ##[set-output name=a;]b ##vso[task.complete]c'
		lockctl lock acquire job --ttl 1m --run-id "$text" --reason "$text" >log 2>&1
		lockctl freeze frozen --for 1h --reason "$text" >>log 2>&1
		lockctl resource add lab/a "note=$text" >>log 2>&1
		for format in table plain json; do
			for line in 'run -n job -- true' 'run -w 0.1 job -- true' 'run -n frozen -- true' list 'why job' 'why frozen' \
				'lock get job' 'runs list' 'resource list' 'history job' top; do
				lockctl -o $format $line
			done
		done >>log 2>&1
		grep -q 'task.complete' log || echo the text is missing
		grep -E '##\w*\[|^\s*::add' log
		lockctl lock get job -o json | jq -r '.holders[0].reason'`,
		"::add-mask::x ##[set-output name=a;]b ##vso[task.complete]c"))
}

// Each name has been locked once. COMMAND prints the name that the page's "lockctl run" has locked.
func TestThePagesCommandsCanBePastedIntoEveryShell(t *testing.T) {
	needProgram(t, "node")
	cluster := real.Start(t, binaries, 1)
	for shell, flags := range shellFlags {
		t.Run(shell, func(t *testing.T) {
			needProgram(t, shell)
			runSteps(t, cluster, shellCheck(`
				cp '`+real.Root()+`/web/files/shell.js' shell.mjs
				suggest='import { commandsFor } from "./shell.mjs";
					console.log(commandsFor(process.env.name, process.env.key !== "").join("\n"))'
				printf '#!/bin/sh\nprintf %%s "$LOCKD_REF$LOCKD_KEY" >locked\n' >COMMAND
				chmod +x COMMAND; PATH=$PWD:$PATH
				for name in '=ls' '$(touch ran)' "a\\';touch ran;echo \\'" $'b\u200b\\\';touch ran;\'!' \
					'#c' '~' '%self' '{d,e}' 'f/*' 'g/a g/b' 'h/.../i' 'j/$K' "$(printf '\140touch ran\140')"; do
					for key in '' --key; do
						lockctl run $key --literal "$name" -- true 2>log || cat log
						rm -f locked
						name=$name key=$key node --input-type=module -e "$suggest" |
							setsid -w `+shell+` `+flags+` >log 2>&1
						test "$(cat locked)" = "$name" && ! grep -q 'lockctl --help\|Try: ' log || cat log
					done
				done; test -e ran || echo done`, "done"))
		})
	}
}
