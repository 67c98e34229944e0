// Package tabletest gives tests outside gate and fsm a real lock table. A test that names gate.Table
// compiles the table's generic trees again, which takes seconds (see gate.View). This package does that
// once for all of them.
package tabletest
