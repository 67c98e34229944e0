package secret

import (
	"errors"
	"io/fs"
)

// Hide returns what to print in place of text, which is a secret unless it is empty.
func Hide(text string) string {
	if text == "" {
		return ""
	}
	return "[secret]"
}

// WithoutPath returns the cause of an error about a file, without the file's name. A name that leads to no file may be
// the secret that the file should contain, in any encoding.
func WithoutPath(err error) error {
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return failure.Err
	}
	return err
}
