// Package clienttest starts a real node for the tests of your program. The program lockd must be in PATH.
//
//	func TestReport(t *testing.T) {
//		c := clienttest.Start(t).Client()
//		...
//	}
package clienttest
