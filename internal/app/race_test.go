//go:build race

package app

// slowdown is the factor by which time limits are extended, because the race detector makes code slower.
const slowdown = 20
