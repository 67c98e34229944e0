// Package readiness waits until a newcomer's node serves as a member. It asks /readyz at the node's
// client port, so the node may run in this process or as a service.
//
// Start reading at Await.
package readiness
