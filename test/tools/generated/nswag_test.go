package generated

import (
	"os"
	"path/filepath"
	"testing"
)

const runtimeConfig = `{"runtimeOptions": {"framework": {"name": "Microsoft.NETCore.App", "version": "10.0.0"}}}`

// The test calls the compiler itself and takes Json.NET from the SDK, because "dotnet build" would need NuGet.
func TestAClientFromNSwagTakesALock(t *testing.T) {
	if os.Getenv("TEST_DOTNET") == "" {
		t.Skip("this test needs the folder of .NET 10 in TEST_DOTNET: run 'make versions VERSIONS=nswag'")
	}
	t.Setenv("DOTNET_CLI_TELEMETRY_OPTOUT", "1")
	t.Setenv("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
	dir := copyOf(t, "testdata/csharp")
	dotnet := inDotnet(t, "dotnet")[0]
	run(t, dir, "npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
	run(t, dir, dotnet, "node_modules/nswag/bin/binaries/Net100/dotnet-nswag.dll", "openapi2csclient",
		"/input:"+description(), "/output:Lockd.cs", "/namespace:Lockd", "/generateOptionalPropertiesAsNullable:true")

	run(t, dir, "cp", inDotnet(t, "sdk/*/Newtonsoft.Json.dll")[0], ".")
	compiler := inDotnet(t, "sdk/*/Roslyn/bincore/csc.dll")[0]
	compile := []string{dotnet, compiler, "-out:program.dll", "-r:Newtonsoft.Json.dll", "Program.cs", "Lockd.cs"}
	for _, library := range inDotnet(t, "packs/Microsoft.NETCore.App.Ref/*/ref/*/*.dll") {
		compile = append(compile, "-r:"+library)
	}
	run(t, dir, compile...)
	if err := os.WriteFile(filepath.Join(dir, "program.runtimeconfig.json"), []byte(runtimeConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	checkProgram(t, dir, dotnet, "program.dll")
}

// inDotnet returns the files of the SDK that match pattern. There is at least one.
func inDotnet(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(os.Getenv("TEST_DOTNET"), pattern))
	if err != nil || len(files) == 0 {
		t.Fatalf("the SDK lacks %s: %v", pattern, err)
	}
	return files
}
