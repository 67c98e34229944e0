// Package textfiletest writes text as editors and shells save it, for the tests of all that read files.
package textfiletest
