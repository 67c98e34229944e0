// Package inventory reads the YAML or CSV file in which people list their resources. It checks all of a file by the
// rules of the lock table, so that a mistake in its last line changes nothing. Start reading at inventory.go.
package inventory
