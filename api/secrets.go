package api

import (
	"fmt"
	"log/slog"

	"lockd/internal/secret"
)

// The types with a secret hide it from packages fmt and slog. Their JSON contains it, because that is the protocol.

// Format prints c without its token.
func (c Credentials) Format(f fmt.State, verb rune) { format(f, verb, c.masked()) }

// LogValue returns c without its token.
func (c Credentials) LogValue() slog.Value { return slog.AnyValue(c.masked()) }

func (c Credentials) masked() any {
	type masked Credentials // has no methods
	c.Token = secret.Hide(c.Token)
	return masked(c)
}

// Format prints u without its token.
func (u UserAdd) Format(f fmt.State, verb rune) { format(f, verb, u.masked()) }

// LogValue returns u without its token.
func (u UserAdd) LogValue() slog.Value { return slog.AnyValue(u.masked()) }

func (u UserAdd) masked() any {
	type masked UserAdd
	u.Token = secret.Hide(u.Token)
	return masked(u)
}

// Format prints u without its token.
func (u UserRotate) Format(f fmt.State, verb rune) { format(f, verb, u.masked()) }

// LogValue returns u without its token.
func (u UserRotate) LogValue() slog.Value { return slog.AnyValue(u.masked()) }

func (u UserRotate) masked() any {
	type masked UserRotate
	u.Token = secret.Hide(u.Token)
	return masked(u)
}

// Format prints l without its token and its code.
func (l Login) Format(f fmt.State, verb rune) { format(f, verb, l.masked()) }

// LogValue returns l without its token and its code.
func (l Login) LogValue() slog.Value { return slog.AnyValue(l.masked()) }

func (l Login) masked() any {
	type masked Login
	l.Token, l.Code = secret.Hide(l.Token), secret.Hide(l.Code)
	return masked(l)
}

// Format prints s without its page key.
func (s SignedIn) Format(f fmt.State, verb rune) { format(f, verb, s.masked()) }

// LogValue returns s without its page key.
func (s SignedIn) LogValue() slog.Value { return slog.AnyValue(s.masked()) }

func (s SignedIn) masked() any {
	type masked SignedIn
	s.PageKey = secret.Hide(s.PageKey)
	return masked(s)
}

// Format prints l without its URL, which contains a code.
func (l LoginLink) Format(f fmt.State, verb rune) { format(f, verb, l.masked()) }

// LogValue returns l without its URL.
func (l LoginLink) LogValue() slog.Value { return slog.AnyValue(l.masked()) }

func (l LoginLink) masked() any {
	type masked LoginLink
	l.URL = secret.Hide(l.URL)
	return masked(l)
}

// Format prints i without its command, which contains a join token.
func (i Invitation) Format(f fmt.State, verb rune) { format(f, verb, i.masked()) }

// LogValue returns i without its command.
func (i Invitation) LogValue() slog.Value { return slog.AnyValue(i.masked()) }

func (i Invitation) masked() any {
	type masked Invitation
	i.Command = secret.Hide(i.Command)
	return masked(i)
}

func format(f fmt.State, verb rune, value any) { fmt.Fprintf(f, fmt.FormatString(f, verb), value) }
