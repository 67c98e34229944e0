package main

import (
	"debug/buildinfo"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// stdlib is what vulnerability scanners call Go's standard library.
const stdlib = "stdlib"

// modulesOf returns the version of each module that is linked into the programs.
func modulesOf(programs []string) (map[string]string, error) {
	modules := make(map[string]string)
	for _, program := range programs {
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			return nil, err
		}
		modules[stdlib] = strings.TrimPrefix(info.GoVersion, "go")
		for _, module := range info.Deps {
			modules[module.Path] = module.Version
		}
	}
	return modules, nil
}

// writeSBOM writes a software bill of materials in the format CycloneDX 1.6.
func (r *release) writeSBOM(w io.Writer, name string, modules map[string]string) error {
	var components []cdx.Component
	for _, path := range slices.Sorted(maps.Keys(modules)) {
		purl := "pkg:golang/" + path + "@" + url.QueryEscape(modules[path])
		components = append(components, cdx.Component{Type: cdx.ComponentTypeLibrary, BOMRef: purl, PackageURL: purl, Name: path, Version: modules[path]})
	}
	bom := cdx.NewBOM()
	bom.Components = &components
	bom.Metadata = &cdx.Metadata{
		Timestamp: r.date.Format(time.RFC3339),
		Component: &cdx.Component{Type: cdx.ComponentTypeApplication, Name: name, Version: r.version},
	}
	return cdx.NewBOMEncoder(w, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6)
}

// writeNotices collects the licences of the modules, which ask to be passed on with the programs.
func writeNotices(file string, modules map[string]string) error {
	text := []byte("lockd and lockctl contain these Go modules, unchanged. 'go mod download MODULE@VERSION' fetches the source of each.\n")
	for _, path := range slices.Sorted(maps.Keys(modules)) {
		// The standard library has the licence of golang.org/x/sys. Some installations of Go lack the file.
		folder, err := run(nil, "go", "list", "-m", "-f", "{{.Dir}}", strings.Replace(path, stdlib, "golang.org/x/sys", 1))
		if err != nil {
			return err
		}
		licences, _ := filepath.Glob(folder + "/LICEN[CS]E*")
		notices, _ := filepath.Glob(folder + "/NOTICE*")
		if len(licences) == 0 {
			return fmt.Errorf("the module %s has no licence", path)
		}
		for _, source := range append(licences, notices...) {
			content, err := os.ReadFile(source)
			if err != nil {
				return err
			}
			text = fmt.Appendf(text, "\n==== %s@%s\n\n%s", path, modules[path], content)
		}
	}
	return os.WriteFile(file, text, 0o644)
}
