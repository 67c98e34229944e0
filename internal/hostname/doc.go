// Package hostname compares the hosts in addresses. Capitals and a final dot do not change a name.
package hostname
