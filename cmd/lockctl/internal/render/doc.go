// Package render turns answers into tables, JSON and sentences. Names and reasons come from other
// users, so a [Printer] escapes what could steer the terminal.
//
// It asks the cluster nothing. Start reading at printer.go. table.go fits a table to the terminal,
// columns.go describes the columns, text.go has the cells and phrases, and quote.go quotes names.
package render
