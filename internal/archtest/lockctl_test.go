package archtest

import (
	"fmt"
	"go/ast"
	"path"
	"strings"
	"testing"
)

func TestCommandsKnowNeitherEachOtherNorTheParser(t *testing.T) {
	for _, s := range allSources(t) {
		if below(s.folder, "cmd/lockctl") && !s.isTest() {
			report(t, append(importedFamilies(s), parserUses(s)...))
		}
	}
}

// importedFamilies finds a package of commands that another one than main imports. It needs no row in layers.
func importedFamilies(s *source) (wrong []string) {
	for _, imported := range s.imports() {
		if strings.HasPrefix(imported, path.Join(module, ctl, "cmd")+"/") && s.folder != "cmd/lockctl" {
			wrong = append(wrong, fmt.Sprintf("%s imports %s: move what they share to cmdutil", s.file, imported))
		}
	}
	return wrong
}

// parserUses finds a cli.Context outside the two packages that parse. Others bind their flags into a struct.
func parserUses(s *source) (wrong []string) {
	if s.folder == ctl+"cmdutil" || s.folder == ctl+"cmdline" {
		return nil
	}
	ast.Inspect(s.syntax, func(n ast.Node) bool {
		if selected, ok := n.(*ast.SelectorExpr); ok && selected.Sel.Name == "Context" {
			if from, ok := selected.X.(*ast.Ident); ok && (from.Name == "cli" || s.imports()[from.Name] == cli) {
				wrong = append(wrong, s.at(n)+": cli.Context is for cmdutil: bind the flag into the command's options")
			}
		}
		return true
	})
	return wrong
}

func TestAnotherFamilyAndTheParserAreFound(t *testing.T) {
	const file = ctl + "cmd/stop/x.go"
	importsFamily := fmt.Sprintf("package x\nimport _ %q\n", path.Join(module, ctl, "cmd/lock"))
	wantOne(t, importedFamilies(mustParse(t, file, importsFamily)), "cmdutil")
	wantOne(t, parserUses(mustParse(t, file, "package x\nfunc f(c *cli.Context, ctx context.Context) {}\n")), "bind")
}
