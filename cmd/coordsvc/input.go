package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/textfile"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service"
)

const (
	// maxInputKeys limits the number of keys from standard input, to bound memory use. With more keys, the command fails.
	maxInputKeys = 5_000_000
	// maxLine limits the length of a line on standard input, in bytes. It is well above the longest valid key, which has
	// 32,767 bytes.
	maxLine = 1 << 20
)

// An askedKey is a key from the user, together with where it came from, so that error messages can point to it.
type askedKey struct {
	key  string
	line int // the line number in standard input, or 0 for an argument
}

// inputKeys returns the keys from the arguments, or from standard input for the argument "-". It fails if there is no key
// or if a key is invalid, and it warns about keys that look like mistakes.
func (inv *invocation) inputKeys(t keyType, args []string) ([]askedKey, error) {
	keys, err := collectKeys(inv.ctx, args, inv.in)
	if err != nil {
		return nil, err
	}
	if err := checkKeys(t.wire, keys); err != nil {
		return nil, err
	}
	if warning := keyWarning(keys); warning != "" {
		fmt.Fprintln(inv.err, "warning: "+warning)
	}
	return keys, nil
}

// collectKeys returns the arguments as keys, and replaces the argument "-" with the keys from standard input.
func collectKeys(ctx context.Context, args []string, stdin io.Reader) ([]askedKey, error) {
	if len(args) == 0 {
		return nil, failf(exitUsage, "no keys were given; pass them as arguments, or pass - to read them from standard input")
	}

	var keys []askedKey
	read := false
	for _, arg := range args {
		if arg != "-" {
			keys = append(keys, askedKey{key: arg})
			continue
		}
		if read {
			return nil, failf(exitUsage, `"-" is given twice; standard input can be read only once`)
		}
		read = true
		lines, err := readKeys(ctx, stdin)
		if err != nil {
			return nil, err
		}
		keys = append(keys, lines...)
	}

	if len(keys) == 0 {
		return nil, failf(exitUsage, "standard input has no key; give one key per line")
	}
	return keys, nil
}

// readKeys reads one key per line, from UTF-8 or from UTF-16 with a byte order mark. It skips empty lines, and strips
// Windows line endings. All other characters belong to the key. readKeys returns as soon as ctx ends, but its goroutine
// may stay blocked on stdin.
func readKeys(ctx context.Context, stdin io.Reader) ([]askedKey, error) {
	type outcome struct {
		keys []askedKey
		err  error
	}
	done := make(chan outcome, 1)
	go func() {
		keys, err := scanKeys(stdin)
		done <- outcome{keys, err}
	}()
	select {
	case o := <-done:
		return o.keys, o.err
	case <-ctx.Done():
		return nil, errInterrupted
	}
}

func scanKeys(r io.Reader) ([]askedKey, error) {
	var keys []askedKey
	lines := bufio.NewScanner(textfile.NewReader(r))
	lines.Buffer(nil, maxLine)

	line := 0
	for lines.Scan() {
		line++
		text := lines.Text()
		if text == "" {
			continue
		}
		if len(keys) == maxInputKeys {
			return nil, failf(exitUsage, "standard input has more than %s keys; split them into smaller lists", english.Number(maxInputKeys))
		}
		keys = append(keys, askedKey{text, line})
	}

	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, failf(exitUsage, "line %d of standard input is longer than any key; give one key per line", line+1)
	case err != nil:
		return nil, failf(exitFailed, "reading standard input: %s", err)
	}
	return keys, nil
}

// place returns a prefix for a message about the key, such as "line 3 of standard input: ". It returns "" if the key came
// from the command line.
func (k askedKey) place() string {
	if k.line == 0 {
		return ""
	}
	return fmt.Sprintf("line %d of standard input: ", k.line)
}

// maxBadKeys limits how many invalid or suspicious keys a command points out to the user.
const maxBadKeys = 5

// checkKeys returns an error if any key is invalid, so that the command fails before it connects.
func checkKeys(keyType kafkawire.KeyType, keys []askedKey) error {
	var bad []string
	for _, k := range keys {
		if err := service.CheckKey(keyType, k.key); err != nil {
			bad = append(bad, k.place()+displayText(err.Error()))
		}
	}
	switch named := bad[:min(len(bad), maxBadKeys)]; {
	case len(bad) == 0:
		return nil
	case len(bad) == 1:
		return failf(exitUsage, "%s", bad[0])
	case len(bad) > maxBadKeys:
		return failf(exitUsage, "%s keys are wrong; the first:\n  %s", english.Number(len(bad)), strings.Join(named, "\n  "))
	default:
		return failf(exitUsage, "%d keys are wrong:\n  %s", len(bad), strings.Join(named, "\n  "))
	}
}
