// Package sdk tests the Go client against real nodes, and from a module of a user.
//
// These tests cannot live in package client: "go mod tidy" records what the tests of an imported
// package import, so each user's go.sum would list the server's dependencies.
//
// Start reading at cluster_test.go.
package sdk
