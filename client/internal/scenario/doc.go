// Package scenario runs the stories in client/testdata/scenarios against the real client and a
// real node, in virtual time. The README in that folder describes their steps.
//
// It contains only tests. They cannot live in package client: "go mod tidy" records what the tests
// of an imported package import, so each user's go.sum would list the server's dependencies.
//
// The node is a cluster of one, and the clients use plain HTTP. Failovers and streams are left to
// test/sdk.
//
// Start reading at scenario_test.go.
package scenario
