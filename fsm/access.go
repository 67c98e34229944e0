package fsm

import (
	"lockd/fsm/access"

	"google.golang.org/protobuf/encoding/protowire"
)

// AppendAccessCommand appends the encoded operation on the registry of users to b.
func AppendAccessCommand(b []byte, x *access.Command) []byte {
	return encode(append(b, version), x, accessCommandFields)
}

// AppendAccessResult appends the encoded result to b.
func AppendAccessResult(b []byte, x *access.Result) []byte {
	return encode(append(b, version), x, accessResultFields)
}

// DecodeAccessCommand decodes a command. The error wraps ErrNewer or ErrMalformed.
func DecodeAccessCommand(b []byte) (*access.Command, error) {
	return decodeVersioned("access command", b, accessCommandFields)
}

// DecodeAccessResult decodes a result. The error wraps ErrNewer or ErrMalformed.
func DecodeAccessResult(b []byte) (*access.Result, error) {
	return decodeVersioned("access result", b, accessResultFields)
}

func accessCommandFields(c *coder, x *access.Command) {
	message(c, 1, &x.Caller, callerFields)
	before := len(c.buf)
	operation(c, 2, &x.Op, addUserFields)
	operation(c, 3, &x.Op, setRulesFields)
	operation(c, 4, &x.Op, rotateTokenFields)
	operation(c, 5, &x.Op, func(c *coder, x *access.RemoveUser) { text(c, 1, &x.Name) })
	operation(c, 6, &x.Op, func(*coder, *access.CloseAccess) {})
	operation(c, 7, &x.Op, func(c *coder, x *access.ExpireTokens) { messages(c, 1, &x.Tokens, tokenFields) })
	operation(c, 8, &x.Op, func(c *coder, x *access.NoteUse) { messages(c, 1, &x.Tokens, tokenFields) })
	operation(c, 9, &x.Op, signOutFields)
	c.requireOperation(before, x.Op != nil)
}

func addUserFields(c *coder, x *access.AddUser) {
	text(c, 1, &x.Name)
	tokenHash(c, 2, &x.Token)
	ruleList(c, 3, &x.Rules)
	integer(c, 4, &x.Until)
}

func setRulesFields(c *coder, x *access.SetRules) {
	text(c, 1, &x.Name)
	ruleList(c, 2, &x.Rules)
}

func rotateTokenFields(c *coder, x *access.RotateToken) {
	text(c, 1, &x.Name)
	tokenHash(c, 2, &x.Token)
	boolean(c, 3, &x.Now)
	integer(c, 4, &x.Until)
	boolean(c, 5, &x.Forever)
}

func tokenFields(c *coder, x *access.Token) {
	text(c, 1, &x.User)
	integer(c, 2, &x.Serial)
}

func signOutFields(c *coder, x *access.SignOut) {
	text(c, 1, &x.User)
	integer(c, 2, &x.SignIn)
}

func ruleList(c *coder, num protowire.Number, x *access.Rules) {
	messages(c, num, (*[]access.Rule)(x), ruleFields)
}

func ruleFields(c *coder, x *access.Rule) {
	enum(c, 1, &x.Verb, access.Admin)
	message(c, 2, &x.Name, nameFields)
	boolean(c, 3, &x.Prefix)
}

// tokenHash is left out if there is no token.
func tokenHash(c *coder, num protowire.Number, x *access.Hash) {
	var b []byte
	if *x != (access.Hash{}) {
		b = x[:]
	}
	if encodedMessage(c, num, &b); c.decoding && b != nil {
		c.require(len(b) == len(x), "bytes of a hash")
		copy(x[:], b)
	}
}

func accessResultFields(c *coder, x *access.Result) {
	integer(c, 1, &x.Code)
	text(c, 2, &x.Message)
}

// accessHeaderFields and userFields are parts of a snapshot. The users come in the order of
// Registry.All, and access.Load verifies them.

func accessHeaderFields(c *coder, x *access.Header) {
	boolean(c, 1, &x.Open)
	integer(c, 2, &x.LastNumber)
}

func userFields(c *coder, x *access.User) {
	text(c, 1, &x.Name)
	integer(c, 2, &x.Number)
	tokenHash(c, 3, &x.Token)
	tokenHash(c, 4, &x.Former)
	ruleList(c, 5, &x.Rules)
	integer(c, 6, &x.Serial)
	message(c, 7, &x.Life, lifeFields)
	message(c, 8, &x.FormerLife, lifeFields)
	integers(c, 9, &x.SignedOut)
}

func lifeFields(c *coder, x *access.Life) {
	integer(c, 1, &x.Made)
	integer(c, 2, &x.Until)
	integer(c, 3, &x.Used)
	boolean(c, 4, &x.Expired)
}
