// Package reload keeps values that are made from files, such as a certificate with its key,
// and replaces them when the files change.
//
// It reads the files again and compares their content, either at intervals ([Watch]) or on demand ([Refresh]). File system
// events are not enough: Kubernetes updates a mounted Secret by pointing the ..data symlink at new files and deleting the
// old ones. A file system watch on the file itself stays on the old file, so it sees only the first change.
//
// If the new files cannot be used, because one is missing, incomplete or wrong, the last good
// value stays in use. The error is logged once.
package reload
