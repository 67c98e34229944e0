// Package refusal says in words what is in the way of an acquire. A node puts that into the detail of "occupied",
// which the client libraries show. lockctl shows the same sentences with local times.
//
// It also recognises the refusal of an unknown field, so that no other package reads the text of a problem.
package refusal
