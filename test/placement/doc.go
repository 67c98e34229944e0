// Package placement simulates how DESIGN.md places names in many clusters. No client does that yet.
package placement
