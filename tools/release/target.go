package main

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
)

// target is an operating system and a CPU architecture to build for.
type target struct{ os, arch string }

func (t target) String() string { return t.os + "/" + t.arch }

var (
	imageTargets = []target{{"linux", "amd64"}, {"linux", "arm64"}}
	targets      = slices.Concat(imageTargets, []target{{"darwin", "amd64"}, {"darwin", "arm64"}})
	thisMachine  = target{runtime.GOOS, runtime.GOARCH}
)

// chooseTargets returns the targets that args selects, such as "linux/amd64". It fails if one of them is not among the
// valid targets. If args is empty, it returns all valid targets. An argument can name several targets, separated by
// commas.
func chooseTargets(valid []target, args []string) ([]target, error) {
	wanted := strings.Fields(strings.ReplaceAll(strings.Join(args, " "), ",", " "))
	var names []string
	var chosen []target
	for _, t := range valid {
		names = append(names, t.String())
		if len(wanted) == 0 || slices.Contains(wanted, t.String()) {
			chosen = append(chosen, t)
		}
	}
	for _, name := range wanted {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("cannot build for the platform %q; choose from %s", name, strings.Join(names, ", "))
		}
	}
	return chosen, nil
}
