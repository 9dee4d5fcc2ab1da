// Package reload keeps values that are made from files, such as a certificate with its key,
// and replaces them when the files change.
//
// It reads the files every few seconds and compares their content. File events are not
// enough: Kubernetes replaces a symlink two levels up (..data), so a watch on the file sees
// one change and no later one.
//
// If the new files cannot be used, because one is missing, incomplete or wrong, the last good
// value stays in use. The error is logged once, and Status returns it until it is fixed.
package reload
