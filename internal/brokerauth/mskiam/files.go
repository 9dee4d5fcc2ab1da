package mskiam

import (
	"cmp"
	"fmt"
	"io"
	"os"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"
)

// settingsFiles returns the paths of the AWS config file and the AWS credentials file, which the SDK reads.
func settingsFiles() [2]string {
	return [2]string{
		cmp.Or(os.Getenv("AWS_CONFIG_FILE"), awsconfig.DefaultSharedConfigFilename()),
		cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), awsconfig.DefaultSharedCredentialsFilename()),
	}
}

type fileVersion struct {
	modified int64 // in nanoseconds; 0 if the file does not exist
	size     int64
}

// watchedFiles returns the paths of the files that the SDK reads only when it loads its configuration.
func watchedFiles() [3]string {
	settings := settingsFiles()
	return [3]string{settings[0], settings[1], os.Getenv("AWS_CA_BUNDLE")}
}

// fileVersions holds the version of each of the [watchedFiles].
type fileVersions [3]fileVersion

func versions() fileVersions {
	var all fileVersions
	for i, path := range watchedFiles() {
		if info, err := os.Stat(path); err == nil {
			all[i] = fileVersion{info.ModTime().UnixNano(), info.Size()}
		}
	}
	return all
}

// missingSince returns the paths of the files that have disappeared, or nil if another file has a new version.
func (v fileVersions) missingSince(before fileVersions) []string {
	var missing []string
	for i, path := range watchedFiles() {
		switch v[i] {
		case before[i]:
		case fileVersion{}:
			missing = append(missing, path)
		default:
			return nil
		}
	}
	return missing
}

// maxFileSize limits each file that checkSizes checks, in bytes. It is enough for more than 10,000 profiles.
const maxFileSize = 4 << 20

// checkSizes refuses huge files, because the SDK reads each file into memory without a limit.
func checkSizes() error {
	settings := settingsFiles()
	for _, path := range []string{
		settings[0], settings[1], os.Getenv("AWS_CA_BUNDLE"), os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), os.Getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
	} {
		if tooLarge(path) {
			return fmt.Errorf("%s is larger than %d MiB", path, maxFileSize>>20)
		}
	}
	return nil
}

// tooLarge reports whether a file exceeds maxFileSize. It reads the file to find out, because a device such as
// /dev/zero reports no size. It returns false for a pipe and for a file that it can't read, and leaves those to the
// SDK.
func tooLarge(path string) bool {
	if info, err := os.Stat(path); err != nil || info.Mode()&os.ModeNamedPipe != 0 {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	size, _ := io.CopyN(io.Discard, file, maxFileSize+1)
	return size > maxFileSize
}
