// Package ssh rewrites the arguments of OpenSSH's client, so that the whole remote line runs under "lockctl fence".
// The target needs lockctl. The package starts no process.
package ssh
