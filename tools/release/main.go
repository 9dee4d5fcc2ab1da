// Command release creates the files of a release. "image" and "all" write to the directory dist of the checkout, and
// "rootfs" writes to DIR:
//
//	go run -C tools/release . image      the container image, for amd64 and arm64
//	go run -C tools/release . all        also the chart, archives, deb, rpm, an SBOM, checksums
//	go run -C tools/release . rootfs DIR the files of the image, for Linux on this machine's architecture
//
// To build for only some platforms, name those platforms after "image" or "all", as in "all linux/amd64".
//
// Releases are reproducible: the same commit, Go version and MAINTAINER variable create the same bytes on every machine.
// That is why the files contain no time other than the commit time, and no user name, host name or directory from the
// build machine. The command needs no container engine.
//
// The command has its own Go module, so that its dependencies are not needed to build coordsvc.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"slices"
)

func main() {
	log.SetFlags(0)
	if err := run(os.Args[1:]); err != nil {
		log.Println("release:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 0 {
		return errors.New("an argument is missing; use image, all, or rootfs DIR")
	}
	src, err := openCheckout()
	if err != nil {
		return err
	}
	dist := filepath.Join(src.dir, "dist")
	switch {
	case args[0] == "image":
		return makeImage(src, dist, args[1:])
	case args[0] == "all":
		return makeAll(src, dist, args[1:])
	case args[0] == "rootfs" && len(args) == 2:
		return makeRootfs(src, args[1])
	default:
		return fmt.Errorf("unknown arguments %q; use image, all, or rootfs DIR", args)
	}
}

// makeImage builds the container image, without the other files of a release.
func makeImage(src *checkout, dist string, platforms []string) error {
	chosen, err := chooseTargets(imageTargets, platforms)
	if err != nil {
		return err
	}
	return renewed(dist, func() error {
		programs, err := src.buildAll(chosen)
		if err != nil {
			return err
		}
		return writeImage(dist, src, programs)
	})
}

// makeAll writes all files of a release.
func makeAll(src *checkout, dist string, platforms []string) error {
	chosen, err := chooseTargets(targets, platforms)
	if err != nil {
		return err
	}
	return renewed(dist, func() error {
		programs, err := src.buildAll(chosen)
		if err != nil {
			return err
		}
		// The manual page and the completion scripts come from running coordsvc, so build it for this machine too.
		if slices.Contains(targets, thisMachine) && !slices.Contains(chosen, thisMachine) {
			if _, err := src.build(thisMachine); err != nil {
				return err
			}
		}
		return fill(dist, src, programs)
	})
}

func fill(dist string, src *checkout, programs []*program) error {
	if src.help.man == nil {
		return fmt.Errorf("no program can run on %s/%s to print its manual page; release on linux or darwin, amd64 or arm64", runtime.GOOS, runtime.GOARCH)
	}
	for _, write := range []func(string, *checkout, []*program) error{
		writeImage, writeChart, writeArchives, writePackages, writeSBOM, writeChecksums,
	} {
		if err := write(dist, src, programs); err != nil {
			return err
		}
	}
	return nil
}

// makeRootfs writes the files of the image to dir, for the Containerfile.
func makeRootfs(src *checkout, dir string) error {
	program, err := src.build(target{"linux", runtime.GOARCH})
	if err != nil {
		return err
	}
	root, err := rootfs(src, program)
	if err != nil {
		return err
	}
	for _, f := range root {
		if err := f.write(dir); err != nil {
			return err
		}
	}
	return nil
}

// renewed empties the directory dist, calls the given function to write the new files, and logs their names and sizes.
// It starts from an empty directory because leftover files would end up in SHA256SUMS.
func renewed(dist string, fill func() error) error {
	if err := os.RemoveAll(dist); err != nil {
		return err
	}
	if err := os.MkdirAll(dist, 0o755); err != nil {
		return err
	}

	if err := fill(); err != nil {
		return err
	}

	entries, err := os.ReadDir(dist)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			return err
		}
		log.Printf("%6.1f MiB  dist/%s", float64(info.Size())/(1<<20), entry.Name())
	}
	return nil
}
