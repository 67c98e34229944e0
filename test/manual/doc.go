// Package manual keeps the tables in docs/reference equal to the code. Its tests fail if a table is out
// of date, and "make reference" writes all tables again.
//
// A page has its own text first, then the line in mark, then the table.
package manual
