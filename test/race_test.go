//go:build race

package test

// buildFlags makes TestMain build coordsvc with the race detector, because the tests themselves are built with it.
var buildFlags = []string{"-race"}
