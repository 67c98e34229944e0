package wire

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"

	"lockd/internal/secret"
	"lockd/internal/textfile"
)

// cachedToken is the result of Config.Token at some time.
type cachedToken struct {
	text   string
	readAt time.Time
}

// readToken returns the present token. A file that cannot be read, for example because it is being replaced, leaves
// the last token in use.
func (t *Transport) readToken() string {
	text, err := t.config.Token()
	if err != nil {
		text = t.token.Load().text
	}
	t.token.Store(&cachedToken{text, time.Now()})
	return text
}

// recentToken is readToken, but reads at most once in maxTokenAge.
func (t *Transport) recentToken() string {
	if last := t.token.Load(); time.Since(last.readAt) < maxTokenAge {
		return last.text
	}
	return t.readToken()
}

// ReadFile returns the content of a settings file: a token, a certificate or a key. A pipe
// could block forever, and cannot be read again for the next connection, so ReadFile refuses
// everything but regular files. It decodes the text as package textfile does.
//
// Its error repeats name only if there is such a file.
func ReadFile(name string) ([]byte, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, secret.WithoutPath(err)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file; copy its content into one", name)
	}
	return textfile.ReadFile(name)
}

// ReadToken returns the bearer token in the file, or "" if file is "". Line ends
// after it do not count.
func ReadToken(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	raw, err := ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("token file (LOCKD_TOKEN_FILE): %w", err)
	}
	token := string(bytes.TrimSpace(raw))
	isForbidden := func(r rune) bool { return r <= ' ' || r > '~' }
	switch {
	case token == "":
		return "", fmt.Errorf("token file: %s is empty", file)
	case len(token) > maxTokenBytes:
		return "", fmt.Errorf("token file: the token in %s has %d bytes, at most %d fit into a request", file, len(token), maxTokenBytes)
	case strings.ContainsAny(token, "\r\n"):
		return "", fmt.Errorf("token file: %s has %d lines; it must contain the token and nothing else", file, len(strings.FieldsFunc(token, isLineEnd)))
	case strings.ContainsFunc(token, isForbidden):
		return "", fmt.Errorf("token file: %s contains a space or a character that no "+
			"token has; it must contain the token and nothing else, without \"Bearer\"", file)
	}
	return token, nil
}

func isLineEnd(r rune) bool { return r == '\r' || r == '\n' }
