package reload

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

const (
	// MaxFileSize is the size in bytes of the largest file that [Read] accepts. The limit avoids wasting memory if a setting
	// names the wrong file. For comparison, a bundle of all public CAs is 200 KiB.
	MaxFileSize = 1 << 20
	// MaxTotalSize limits the combined size of files that are read together, such as the files in a directory.
	MaxTotalSize = 8 << 20
)

// These errors mean that MaxFileSize or MaxTotalSize was exceeded. Their text completes a sentence that begins with the
// file's path.
var (
	ErrTooLarge = fmt.Errorf("is larger than %d MiB", MaxFileSize>>20)
	ErrTooMuch  = fmt.Errorf("is larger than %d MiB together with the files before it", MaxTotalSize>>20)
)

// regularPaths holds the paths at which [Read] has found a regular file. If a pipe takes the place of such a file, Read
// refuses it, because a reload must not wait for a writer.
var regularPaths sync.Map

// Read returns the content of a regular file or a pipe (see [ReadUpTo]) of at most MaxFileSize bytes. Its errors do not
// contain the path.
func Read(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, withoutPath(withDoubt(err))
	}
	_, wasRegular := regularPaths.Load(path)
	switch {
	case info.Mode().IsRegular():
		regularPaths.Store(path, true)
	case wasRegular, !isPipe(path, info):
		return nil, errors.New("is not a file")
	}

	content, err := ReadUpTo(path, MaxFileSize+1)
	switch {
	case err != nil:
		return nil, withoutPath(err)
	case len(content) > MaxFileSize:
		return nil, ErrTooLarge
	}
	return content, nil
}

// withDoubt adds the likely cause to an error about opening a file, if the path looks like a mistake.
func withDoubt(err error) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok {
		return err
	}
	if doubt := spelling.PathDoubt(failed.Path); doubt != "" {
		failed.Err = fmt.Errorf("%w; %s", failed.Err, doubt)
	}
	return failed
}

// withoutPath removes the path from err, because the [Error] that wraps err already names the file.
func withoutPath(err error) error {
	if pathError, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("cannot be read: %w", pathError.Err)
	}
	return err
}
