// Package testnodes lists the nodes that package clienttest runs in this process, so that package client can warn of
// a test that locks another cluster.
package testnodes
