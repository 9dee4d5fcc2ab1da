// Package openfiles knows the limit on file descriptors, and recognizes that coordsvc has run out of them. A connection
// that fails for this reason never reached the server, so the failure must not be blamed on the server.
package openfiles

import (
	"errors"
	"net"
	"strings"
	"syscall"
)

// Advice says what to do about a [Shortage]. It names the hard limit, because Go raises the soft limit at startup.
const Advice = "raise the limit of open files (ulimit -Hn), or lower pool.max-connections-per-broker"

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

// Shortage checks whether err was caused by a lack of file descriptors. If so, it returns an error that says whether the
// process or the machine ran out. Otherwise it returns nil.
func Shortage(err error) error {
	query, _ := errors.AsType[*net.DNSError](err)

	for _, shortage := range []*shortageError{errProcess, errMachine} {
		// Go's resolver keeps only the text of the system error, so errors.Is can't find it in a DNS error.
		isInQuery := query != nil && strings.HasSuffix(query.Err, shortage.errno.Error())
		if isInQuery || errors.Is(err, shortage.errno) {
			return shortage
		}
	}

	return nil
}
