// Package stop has the commands with which an operator stops or reorders the work of others: freeze, unfreeze,
// freezes, break and promote.
package stop
