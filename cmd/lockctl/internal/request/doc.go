// Package request has the options of an acquire, which "run", "hold", "lock acquire" and "key acquire" share. It checks
// them, and turns them into a request of the API or into options of package client.
package request
