package reload

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/creack/pty"
	"github.com/stretchr/testify/require"
)

// forgetPipes keeps a later test from getting this test's content, because the file system reuses inodes.
func forgetPipes(t *testing.T) {
	t.Cleanup(func() { pipes = nil })
}

// inheritedPipe returns the path of a pipe like the one that a shell makes for <(COMMAND).
func inheritedPipe(t *testing.T, parts ...string) (path string, fd int) {
	t.Helper()
	forgetPipes(t)
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { reader.Close() })
	go func() {
		defer writer.Close()
		for _, part := range parts {
			time.Sleep(time.Millisecond) // so that the reader usually finds the pipe empty
			_, _ = writer.WriteString(part)
		}
	}()
	fd = int(reader.Fd())
	return fmt.Sprintf("/dev/fd/%d", fd), fd
}

func namedPipe(t *testing.T) string {
	t.Helper()
	forgetPipes(t)
	path := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	return path
}

func loadText(path string) (*Value[string], error) {
	return Load([]File{{"x.a-file", path}}, func(contents [][]byte) (*string, error) { return new(string(contents[0])), nil })
}

func TestPipeKeepsItsContentForReloadsAndForOtherPaths(t *testing.T) {
	path, fd := inheritedPipe(t, "hun", "ter2")
	value, err := loadText(path)
	require.NoError(t, err)
	changed, err := value.Check()
	require.NoError(t, err)
	require.False(t, changed)
	require.Equal(t, "hunter2", *value.Get())

	duplicate, err := syscall.Dup(fd)
	require.NoError(t, err)
	defer syscall.Close(duplicate)
	content, err := ReadUpTo(fmt.Sprintf("/dev/fd/%d", duplicate), MaxFileSize)
	require.NoError(t, err)
	require.Equal(t, "hunter2", string(content))
}

func TestEachPipeHasItsOwnContentAndTheSizeLimitOfAFile(t *testing.T) {
	for _, want := range []string{"one", "two", ""} {
		path, _ := inheritedPipe(t, want)
		content, err := Read(path)
		require.NoError(t, err)
		require.Equal(t, want, string(content))
	}

	path, _ := inheritedPipe(t, strings.Repeat("x", MaxFileSize+1))
	_, err := Read(path)
	require.ErrorIs(t, err, ErrTooLarge)
}

func TestNamedPipeIsReadIfItsWriterComesLate(t *testing.T) {
	path := namedPipe(t)
	synctest.Test(t, func(t *testing.T) {
		go func() {
			time.Sleep(writerWait / 2)
			_ = os.WriteFile(path, []byte("hunter2"), 0o600)
		}()
		for range 2 {
			content, err := Read(path)
			require.NoError(t, err)
			require.Equal(t, "hunter2", string(content))
		}
	})
}

func TestNamedPipeWithoutAWriterFailsAfterOneWait(t *testing.T) {
	path := namedPipe(t)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		for range 3 {
			_, err := loadText(path)
			require.EqualError(t, err, "x.a-file: "+path+": cannot be read: it is not a file but a named pipe, and no program wrote to it within 5s")
		}
		require.Less(t, time.Since(began), 2*writerWait)
	})
}

func TestReloadDoesNotWaitForAPipeThatHasReplacedAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a")
	write(t, path, "one")
	value, err := loadText(path)
	require.NoError(t, err)

	require.NoError(t, os.Rename(namedPipe(t), path))
	_, err = value.Check()
	require.EqualError(t, err, "x.a-file: "+path+": is not a file")
	require.Equal(t, "one", *value.Get())
}

func TestTextPastedIntoTheTerminalCanBeReadAgain(t *testing.T) {
	forgetPipes(t)
	keyboard, terminal, err := pty.Open()
	require.NoError(t, err)
	defer keyboard.Close()
	defer terminal.Close()
	_, err = keyboard.WriteString("secret\n\x04") // Ctrl-D ends the input
	require.NoError(t, err)

	_, err = Read(terminal.Name())
	require.EqualError(t, err, "is not a file", "a device that is not inherited")

	for range 2 {
		content, err := Read(fmt.Sprintf("/dev/fd/%d", terminal.Fd()))
		require.NoError(t, err)
		require.Equal(t, "secret\n", string(content))
	}
}
