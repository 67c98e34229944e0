// Package secret keeps secrets out of messages.
package secret
