// Package host checks a configuration against the machine that it is to run on: its addresses, its
// ports and its directories. It writes no file, and sends no packet.
//
// Start reading at Check for what a node needs, and at Candidates for the choice of an address.
package host
