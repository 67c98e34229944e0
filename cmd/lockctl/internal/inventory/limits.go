package inventory

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

	"lockd/gate"
)

// Aliases repeat values, and a table repeats its headings for each row, even a short one. So a small file could
// stand for billions of values. Package textfile limits the file itself.
const (
	// maxExpandedBytes bounds a file with all those repeats. Each heading, key and value counts nodeBytes more than
	// its length.
	maxExpandedBytes = 32 << 20
	nodeBytes        = 8
	// maxColumns is the width of an Excel sheet.
	maxColumns = 16_384
	// maxYAMLItems allows 40 fields for each of gate.MaxResources. The parser takes up to a kilobyte for an item.
	maxYAMLItems = 400_000
	// maxRows leaves room for rows that repeat a resource.
	maxRows = 5 * gate.MaxResources
	// maxTitleLines bounds the search for the header.
	maxTitleLines = 1000
)

func tooLarge(line int, repeats, remedy string) error {
	return fmt.Errorf("line %d: the file exceeds %d MiB when %s; %s", line, maxExpandedBytes>>20, repeats, remedy)
}

// checkExpansion returns an error if table, which begins with h, exceeds maxExpandedBytes. Blank rows do not count.
// read has the places of the columns that are read. Each other column counts one byte.
func (h header) checkExpansion(table string, read []int) error {
	size, rowBytes := len(table), len(h.cells)-len(read)
	for _, i := range read {
		rowBytes += len(h.cells[i]) + 2*nodeBytes
	}
	for line := range strings.Lines(table) {
		if strings.Trim(line, separators+" \n") != "" {
			size += rowBytes
		}
		if size > maxExpandedBytes {
			return tooLarge(h.line, "each row repeats these headings",
				"choose fewer columns with --columns, or split it")
		}
	}
	return nil
}

// An expansion adds up the size of YAML with its aliases replaced, and visits each node once.
type expansion struct {
	size     int
	anchored map[*yaml.Node]int
}

// checkExpansion returns an error if the documents exceed maxExpandedBytes.
func checkExpansion(documents []*yaml.Node) error {
	x := expansion{anchored: make(map[*yaml.Node]int)}
	return x.add(documents)
}

func (x *expansion) add(nodes []*yaml.Node) error {
	for _, node := range nodes {
		before := x.size
		x.size += nodeBytes + len(node.Value) + x.anchored[node.Alias] // an alias inside its own anchor adds nothing
		if x.size > maxExpandedBytes {
			return tooLarge(node.Line, "its aliases are expanded", "split it, or use smaller templates")
		}
		if err := x.add(node.Content); err != nil {
			return err
		}
		if node.Anchor != "" {
			x.anchored[node] = x.size - before
		}
	}
	return nil
}
