//go:build race

package service_test

// slowdown is how many times longer a call may take under the race detector.
const slowdown = 4
