// Package secret recognizes a token, a cluster key or a private key that was given in the wrong place, so that no
// message repeats it.
package secret
