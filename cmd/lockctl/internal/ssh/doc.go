// Package ssh rewrites the arguments of OpenSSH's client, so that the whole remote line runs under "lockctl fence".
// The target needs lockctl 0.4.0 or later. The package starts no process.
package ssh
