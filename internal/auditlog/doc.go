// Package auditlog writes the changes of a cluster to a file of JSON lines, and compares such files.
//
// The cluster numbers its changes, and every node writes the same line for the same number. The
// package guarantees:
//
//   - Append never waits for the disk.
//   - A restarted node continues after the last line that it has written, also in a new file.
//   - If the file is renamed or deleted, the next line goes into a new one.
//   - Where changes are left out, a line of the kind "gap" says which.
//
// Lines are not signed. A forger must change the files of all nodes, or Verify finds the difference.
//
// Start reading at Log.run.
package auditlog
