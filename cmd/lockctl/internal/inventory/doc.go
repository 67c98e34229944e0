// Package inventory reads the YAML or CSV file in which people list their resources, and writes such CSV. It checks
// all of a file by the rules of the lock table, so that a mistake in its last line changes nothing. It reports each
// row that it skips or that does not look like the others. Start reading at inventory.go.
package inventory
