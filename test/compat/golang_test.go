package compat

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// publicPackages are those that the manual tells users to import.
var publicPackages = []string{"./api", "./client", "./client/clienttest"}

// goExports compiles packages of the module in root. It returns a line for each exported name, field and method.
func goExports(t *testing.T, root string, packages ...string) (names []string) {
	files := make(map[string]string)
	list := append([]string{"go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, packages...)
	for _, line := range lines(output(t, root, list...)) {
		path, file, _ := strings.Cut(line, " ")
		files[path] = file
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[path])
	})
	for path := range files {
		pkg, err := compiled.Import(path)
		must(t, err)
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				names = append(names, describeObject("go "+pkg.Name()+"."+name, object)...)
			}
		}
	}
	return names
}

func describeObject(name string, object types.Object) []string {
	switch object := object.(type) {
	case *types.Const:
		return []string{fmt.Sprintf("%s const %s = %s", name, typeString(object.Type()), object.Val().ExactString())}
	case *types.Var:
		return []string{name + " var " + typeString(object.Type())}
	case *types.TypeName:
		typ := object.Type()
		return slices.Concat([]string{name + " type " + definition(typ)}, fields(name, typ), methods(name, typ))
	default:
		return []string{name + " " + typeString(object.Type())}
	}
}

// definition leaves out the fields of a struct, so that a new field changes no line.
func definition(typ types.Type) string {
	_, isAlias := typ.(*types.Alias)
	_, isStruct := typ.Underlying().(*types.Struct)
	switch {
	case isAlias:
		return "= " + typeString(types.Unalias(typ))
	case !isStruct:
		return typeString(typ.Underlying())
	case types.Comparable(typ):
		return "comparable struct"
	default:
		return "struct"
	}
}

// fields describes the exported fields of typ, including those of the structs that it embeds.
func fields(name string, typ types.Type) (names []string) {
	if pointer, ok := typ.(*types.Pointer); ok {
		typ = pointer.Elem()
	}
	structure, ok := typ.Underlying().(*types.Struct)
	if !ok {
		return nil
	}
	for field := range structure.Fields() {
		if field.Exported() {
			names = append(names, name+"."+field.Name()+" field "+typeString(field.Type()))
		}
		if field.Embedded() {
			names = append(names, fields(name+"."+field.Name(), field.Type())...)
		}
	}
	return names
}

// methods describes the exported methods of typ and *typ, including promoted ones. An interface has
// its methods in its definition.
func methods(name string, typ types.Type) (names []string) {
	ofValue := types.NewMethodSet(typ)
	for selection := range types.NewMethodSet(types.NewPointer(typ)).Methods() {
		method, kind := selection.Obj(), " method "
		if ofValue.Lookup(method.Pkg(), method.Name()) == nil {
			kind = " pointer method "
		}
		if method.Exported() {
			names = append(names, name+"."+method.Name()+kind+typeString(method.Type()))
		}
	}
	return names
}

// typeString leaves out the names of a function's parameters, on which no program depends. It
// writes a package's name instead of its path, which scripts/rename-module changes.
func typeString(typ types.Type) string {
	if f, ok := typ.(*types.Signature); ok && f.TypeParams() == nil {
		typ = types.NewSignatureType(nil, nil, nil, unnamed(f.Params()), unnamed(f.Results()), f.Variadic())
	}
	return types.TypeString(typ, (*types.Package).Name)
}

func unnamed(tuple *types.Tuple) *types.Tuple {
	var variables []*types.Var
	for v := range tuple.Variables() {
		variables = append(variables, types.NewParam(token.NoPos, nil, "", v.Type()))
	}
	return types.NewTuple(variables...)
}

func TestAGoChangeRemovesALineIfItBreaksAProgram(t *testing.T) {
	const method = "type T struct{}; func (T) M() {}"
	for _, c := range []struct{ name, before, after, gone string }{
		{"function removed", "func F() {}", "", "go p.F func()"},
		{"parameter changed", "func F(a ...int) {}", "func F(a []int) {}", "go p.F func(...int)"},
		{"parameter renamed", "func F(a int) (b int) { return }", "func F(c int) int { return 0 }", ""},
		{"constraint changed", "func F[T any]() {}", "func F[T comparable]() {}", "go p.F func[T any]()"},
		{"constant changed", "const C = 1", "const C = 2", "go p.C const untyped int = 1"},
		{"variable changed", "var V int", "var V uint", "go p.V var int"},
		{"field changed", "type T struct{ A int }", "type T struct{ A uint }", "go p.T.A field int"},
		{"field added", "type T struct{ A, b int }", "type T struct{ A, B int }", ""},
		{"promoted field removed", "type T struct{ *u }; type u struct{ A int }",
			"type T struct{ *u }; type u struct{}", "go p.T.u.A field int"},
		{"no longer comparable", "type T struct{}", "type T struct{ f func() }", "go p.T type comparable struct"},
		{"method removed", method, "type T struct{}", "go p.T.M method func()"},
		{"method needs a pointer", method, "type T struct{}; func (*T) M() {}", "go p.T.M method func()"},
		{"method now promoted", method, "type T struct{ u }; type u struct{}; func (u) M() {}", ""},
		{"alias loses a method", "type T = u; type u int; func (*u) M() {}", "type T = u; type u int",
			"go p.T.M pointer method func()"},
		{"interface grows", "type I interface{ M() }", "type I interface{ M(); N() }", "go p.I type interface{M()}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			gone := without(exportsOf(t, c.before), exportsOf(t, c.after))
			if got := strings.Join(gone, "\n"); got != c.gone {
				t.Errorf("got %q, want %q", got, c.gone)
			}
		})
	}
}

func exportsOf(t *testing.T, source string) []string {
	root := t.TempDir()
	write(t, filepath.Join(root, "go.mod"), "module m\n\ngo 1.27\n")
	write(t, filepath.Join(root, "p.go"), "package p; "+source)
	return goExports(t, root, ".")
}
