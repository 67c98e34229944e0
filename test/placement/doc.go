// Package placement simulates how docs/SCALING.md places names in many clusters. No client does that yet.
package placement
