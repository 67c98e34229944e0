package compat

import (
	"path/filepath"
	"testing"

	"lockd/test/real"
)

// pythonExports imports the Python client and returns what it offers.
func pythonExports(t *testing.T, testdata string) []string {
	client := filepath.Join(real.Root(), "clients", "python")
	return lines(output(t, client, "env", "PYTHONPATH=.", "python3", "-B", filepath.Join(testdata, "exports.py")))
}

// typescriptExports builds a copy of the TypeScript client and returns what it offers.
func typescriptExports(t *testing.T, testdata string) []string {
	client := filepath.Join(t.TempDir(), "client")
	output(t, real.Root(), "cp", "-R", filepath.Join("clients", "typescript"), client)
	output(t, client, "cp", filepath.Join(testdata, "exports.mjs"), ".")
	output(t, client, "npm", "ci", "--prefer-offline", "--no-audit", "--no-fund") // it also runs tsc
	// exports.mjs needs the compiler's API, which TypeScript 7 no longer offers in a stable form.
	output(t, client, "npm", "install", "--no-save", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund",
		"typescript6@npm:typescript@6.0.3")
	return lines(output(t, client, "node", "exports.mjs"))
}

// javaExports compiles the Java client and returns what it offers.
func javaExports(t *testing.T, testdata string) []string {
	const jackson = "/usr/share/java/jackson-core.jar"
	sources, err := filepath.Glob(filepath.Join(real.Root(), "clients/java/src/main/java/lockd/*.java"))
	must(t, err)
	classes := t.TempDir()
	sources = append(sources, filepath.Join(testdata, "Exports.java"))
	javac := []string{"javac", "-J-XX:TieredStopAtLevel=1", "-encoding", "UTF-8", "-cp", jackson, "-d", "."}
	output(t, classes, append(javac, sources...)...)
	return lines(output(t, classes, "java", "-cp", ".:"+jackson, "Exports", "."))
}
