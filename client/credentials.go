package client

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"lockd/api"
	"lockd/client/internal/wire"
	"lockd/internal/usertoken"
)

// readCredentials reads Config.Credentials. Its errors never repeat a token.
func readCredentials(source string) (*api.Credentials, error) {
	const advice = "use the whole file that `lockctl user add` has written, or its name"
	text, what := []byte(strings.TrimPrefix(strings.TrimSpace(source), "\ufeff")), "the text given"
	if !bytes.HasPrefix(text, []byte("{")) {
		var err error
		if text, err = wire.ReadFile(source); err != nil {
			return nil, fmt.Errorf("credentials (LOCKD_CREDENTIALS): %w; %s", err, advice)
		}
		what = source
	}
	var credentials api.Credentials
	if err := api.Unmarshal(bytes.TrimRightFunc(text, unicode.IsSpace), &credentials); err != nil {
		return nil, fmt.Errorf("credentials: %s is cut off or invalid%s; %s", what, faultIn(text, err), advice)
	}
	if _, err := usertoken.Hash(credentials.Token); err != nil {
		return nil, fmt.Errorf("credentials: %s: %w", what, err)
	}
	return &credentials, nil
}

// faultIn says where the JSON parser has failed with err. The text of err could repeat the token.
func faultIn(text []byte, err error) string {
	var syntax *jsontext.SyntacticError
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return ": it is empty"
	case errors.As(err, &syntax):
		before := text[:min(int(syntax.ByteOffset), len(text))]
		return fmt.Sprintf(": line %d is not valid JSON", bytes.Count(before, []byte("\n"))+1)
	}
	return ""
}

// withCredentials returns c with the addresses and the authority of its credentials, unless it has
// its own.
func (c Config) withCredentials() (Config, error) {
	if c.Credentials == "" {
		return c, nil
	}
	credentials, err := readCredentials(c.Credentials)
	if err != nil {
		return c, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if len(c.Addrs) == 0 {
		c.Addrs = credentials.Addresses
	}
	c.authority = credentials.CA
	return c, nil
}

// token returns the token that the client has now, or "".
func (c *Config) token() (string, error) {
	if c.TokenFile != "" || c.Credentials == "" {
		return wire.ReadToken(c.TokenFile)
	}
	credentials, err := readCredentials(c.Credentials)
	if err != nil {
		return "", err
	}
	return credentials.Token, nil
}
