package archtest

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// relativeImport matches an import or a re-export of another source file, also of types only.
var relativeImport = regexp.MustCompile(`\b(?:from|import)\s*\(?\s*["'](\.[^"']*)\.js["']`)

func TestTypeScriptFilesImportNoCycle(t *testing.T) {
	imports := typeScriptImports(t, os.DirFS(moduleRoot+"/clients/typescript/src"))
	if len(imports["index.ts"]) == 0 {
		t.Fatal("found no imports in index.ts")
	}
	report(t, importCycles(imports))
}

// typeScriptImports maps each TypeScript file in folder to the files that it imports.
func typeScriptImports(t *testing.T, folder fs.FS) map[string][]string {
	t.Helper()
	imports := make(map[string][]string)
	err := fs.WalkDir(folder, ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(file) != ".ts" {
			return err
		}
		text, err := fs.ReadFile(folder, file)
		for _, match := range relativeImport.FindAllStringSubmatch(string(text), -1) {
			imports[file] = append(imports[file], path.Join(path.Dir(file), match[1]+".ts"))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return imports
}

// importCycles returns at least one cycle of each group of files that import each other.
func importCycles(imports map[string][]string) (wrong []string) {
	visited := make(map[string]bool)
	var visit func(file string, chain []string)
	visit = func(file string, chain []string) {
		if i := slices.Index(chain, file); i >= 0 {
			wrong = append(wrong, "import cycle: "+strings.Join(chain[i:], " -> ")+" -> "+file)
		} else if !visited[file] {
			visited[file] = true
			for _, next := range imports[file] {
				visit(next, append(chain, file))
			}
		}
	}
	for _, file := range slices.Sorted(maps.Keys(imports)) {
		visit(file, nil)
	}
	return wrong
}

func TestACycleOfTypeScriptImportsIsFound(t *testing.T) {
	wantOne(t, importCycles(typeScriptImports(t, fstest.MapFS{
		"a.ts":     {Data: []byte(`import { d } from "./d.js"; import type { B } from "./sub/b.js";`)},
		"sub/b.ts": {Data: []byte("export {\n  c,\n} from '../c.js';")},
		"c.ts":     {Data: []byte(`import "./d.js"; type A = import("./a.js").A;`)},
	})), "a.ts -> sub/b.ts -> c.ts -> a.ts")
}
