// Package openfiles recognizes that coordsvc has run out of file descriptors. A connection that fails for this reason has
// sent nothing, so it shows nothing about the server.
package openfiles

import (
	"errors"
	"net"
	"strings"
	"syscall"
)

// Advice says what to do about a [Shortage].
const Advice = "raise the limit of open files (ulimit -n), or find the caller that leaves its connections to coordsvc open"

var (
	errProcess = &shortageError{"coordsvc itself has too many open files", syscall.EMFILE}
	errMachine = &shortageError{"coordsvc's machine has too many open files", syscall.ENFILE}
)

type shortageError struct {
	text  string
	errno syscall.Errno
}

func (e *shortageError) Error() string { return e.text }

func (e *shortageError) Unwrap() error { return e.errno }

// Shortage returns an error that names the cause if err comes from a lack of file descriptors, and otherwise nil.
func Shortage(err error) error {
	query, _ := errors.AsType[*net.DNSError](err)

	for _, shortage := range []*shortageError{errProcess, errMachine} {
		// Go's resolver keeps only the text of the system's error.
		isInQuery := query != nil && strings.HasSuffix(query.Err, shortage.errno.Error())
		if isInQuery || errors.Is(err, shortage.errno) {
			return shortage
		}
	}

	return nil
}
