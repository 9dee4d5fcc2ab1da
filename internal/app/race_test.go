//go:build race

package app

// slowdown is how many times slower the race detector makes code.
const slowdown = 20
