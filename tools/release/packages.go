package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

// docDir is where the deb and rpm packages install the documentation.
const docDir = "usr/share/doc/coordsvc"

// compression selects gzip's default level. Otherwise nfpm would use level 9, which takes several times as long.
const compression = "gzip:-1"

// homepage is the project's URL in the metadata of the packages.
const homepage = "https://github.com/coordsvc/coordsvc"

// maintainer returns the Maintainer field of the deb and rpm packages. The release workflow sets MAINTAINER from a
// GitHub repository variable.
func maintainer() string {
	return cmp.Or(strings.TrimSpace(os.Getenv("MAINTAINER")), "coordsvc <"+homepage+">")
}

// writePackages writes a deb and an rpm for each Linux target.
func writePackages(dist string, src *checkout, programs []*program) error {
	for _, p := range programs {
		if p.os != "linux" {
			continue
		}
		for _, packager := range []nfpm.Packager{deb.Default, rpm.DefaultRPM} {
			if err := writePackage(dist, src, p, packager); err != nil {
				return err
			}
		}
	}
	return nil
}

func writePackage(dist string, src *checkout, p *program, packager nfpm.Packager) error {
	dir, err := os.MkdirTemp("", "release-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	isDeb := packager == deb.Default
	contents, err := packaged(src, p, dir, isDeb)
	if err != nil {
		return err
	}

	scripts := filepath.Join(src.dir, "deploy", "packages")
	info := nfpm.WithDefaults(&nfpm.Info{
		Name:        "coordsvc",
		Arch:        p.arch,
		Platform:    p.os,
		Version:     p.version(),
		Section:     "net",
		Priority:    "optional",
		Maintainer:  maintainer(),
		Vendor:      "coordsvc",
		Homepage:    homepage,
		License:     "Apache-2.0",
		Description: "Tells which Kafka broker coordinates a consumer group\ncoordsvc answers over REST, over gRPC and at the terminal. It also knows the\ncoordinators of transactional ids and share partitions.",
		MTime:       src.time,
		Overridables: nfpm.Overridables{
			Contents: contents,
			Scripts: nfpm.Scripts{
				PostInstall: filepath.Join(scripts, "postinstall.sh"),
				PreRemove:   filepath.Join(scripts, "preremove.sh"),
				PostRemove:  filepath.Join(scripts, "postremove.sh"),
			},
			Deb: nfpm.Deb{Compression: compression},
			RPM: nfpm.RPM{
				BuildHost:   "localhost", // the real host name would make the package differ between machines
				Compression: compression,
				Group:       "Applications/Internet",
				Summary:     "Tells which Kafka broker coordinates a consumer group",
			},
		},
	})

	if err := nfpm.PrepareForPackager(info, packagerName(isDeb)); err != nil {
		return err
	}
	var b bytes.Buffer
	if err := packager.Package(info, &b); err != nil {
		return err
	}

	// Replace the tilde in the version of a prerelease. Otherwise GitHub would rename the file on upload, and its name
	// would no longer match SHA256SUMS.
	name := strings.ReplaceAll(packager.ConventionalFileName(info), "~", ".")
	return os.WriteFile(filepath.Join(dist, name), b.Bytes(), 0o644)
}

func packagerName(isDeb bool) string {
	if isDeb {
		return "deb"
	}
	return "rpm"
}

// packaged returns the contents of a deb or an rpm. It also writes the files to dir, because nfpm reads them from disk.
func packaged(src *checkout, p *program, dir string, isDeb bool) (files.Contents, error) {
	man, err := gzipped(src.help.man, gzip.BestCompression) // Debian's policy asks for this level
	if err != nil {
		return nil, err
	}
	zsh, license := "usr/share/zsh/site-functions/_coordsvc", "usr/share/licenses/coordsvc/LICENSE"
	if isDeb {
		zsh, license = "usr/share/zsh/vendor-completions/_coordsvc", docDir+"/copyright"
	}

	all := []file{
		{"usr/bin/coordsvc", 0o755, p.data},
		{"usr/share/man/man1/coordsvc.1.gz", 0o644, man},
		{"usr/share/bash-completion/completions/coordsvc", 0o644, src.help.bash},
		{zsh, 0o644, src.help.zsh},
		{"usr/share/fish/vendor_completions.d/coordsvc.fish", 0o644, src.help.fish},
		{docDir + "/THIRD_PARTY_LICENSES", 0o644, p.licenses},
	}
	for name, source := range map[string]string{
		license:                      "LICENSE",
		"etc/coordsvc/coordsvc.yaml": "deploy/packages/coordsvc.yaml",
		"usr/lib/systemd/system/coordsvc.service": "deploy/packages/coordsvc.service",
	} {
		f, err := src.fromCheckout(name, source)
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	pages, err := src.pages(docDir)
	if err != nil {
		return nil, err
	}
	all = append(all, pages...)

	contents := files.Contents{{Destination: "/etc/coordsvc", Type: files.TypeDir, FileInfo: src.fileInfo(0o755)}}
	for _, f := range withFolders(pages) { // rpm removes only the directories that a package lists
		if strings.HasPrefix(f.path, docDir) && strings.HasSuffix(f.path, "/") {
			contents = append(contents, &files.Content{Destination: "/" + f.path, Type: files.TypeDir, FileInfo: src.fileInfo(f.mode)})
		}
	}

	for _, f := range all {
		if err := f.write(dir); err != nil {
			return nil, err
		}
		content := &files.Content{Source: filepath.Join(dir, f.path), Destination: "/" + f.path, FileInfo: src.fileInfo(f.mode)}
		if f.path == "etc/coordsvc/coordsvc.yaml" {
			content.Type = files.TypeConfigNoReplace
		}
		contents = append(contents, content)
	}
	return contents, nil
}

func (c *checkout) fileInfo(mode fs.FileMode) *files.ContentFileInfo {
	return &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: c.time}
}
