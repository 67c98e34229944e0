// Package inspect has the commands that show who holds, waits or has held: why, list, top, ui, watch, history and
// losses. None changes anything.
package inspect
