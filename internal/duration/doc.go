// Package duration reads the durations that people write, so that flags, settings and requests accept the same ones.
package duration
