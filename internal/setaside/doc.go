// Package setaside moves files into a new folder inside their own directory. That works if the
// directory is a mount point, and if its parent is read-only.
//
// It deletes and overwrites nothing. After a crash, IsUnfinished reports true, and the next call of
// Move completes the same folder. The caller chooses the files and keeps other processes out.
//
// Start reading at Move.
package setaside
