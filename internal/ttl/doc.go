// Package ttl has the default TTL that both lockctl and the lock table must know.
package ttl
