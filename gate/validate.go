package gate

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// ErrInvalid is wrapped by every error of Command.Validate.
var ErrInvalid = errors.New("invalid command")

// Validate returns an error unless a client may send the command and it is in the form
// that Apply relies on. Apply does not check it again: a command in the log that breaks
// a rule here can make every replica panic, at each start. StartTerm, Expire and StepClock are the
// leader's own and never valid.
func (c *Command) Validate() error {
	err := cmp.Or(c.Caller.Validate(), c.validateOnce())
	if err == nil {
		err = c.validateOp()
	}
	if err != nil {
		return fmt.Errorf("%w: %T: %w", ErrInvalid, c.Op, err)
	}
	return nil
}

// Validate returns an error if the caller has texts that the log must not have.
func (c Caller) Validate() error {
	return cmp.Or(validateText("user", string(c.User), MaxClientBytes), validateText("address", c.Address, MaxClientBytes))
}

// validateOnce checks the fields of exactly-once (rule 12). The highest seq is not used, so
// that one more can be added to every seq.
func (c *Command) validateOnce() error {
	switch {
	case c.Session.IsZero() && (c.Seq != 0 || c.Acked != 0 || len(c.Done) > 0):
		return errors.New("a seq without a session")
	case c.Seq == math.MaxUint64 || c.Acked == math.MaxUint64:
		return errors.New("a seq is too high")
	case len(c.Done) > MaxDone:
		return fmt.Errorf("%d seqs are done, at most %d", len(c.Done), MaxDone)
	}
	for _, seq := range c.Done {
		if seq == 0 || seq == math.MaxUint64 {
			return fmt.Errorf("seq %d is done", seq)
		}
	}
	return nil
}

func (c *Command) validateOp() error {
	switch op := c.Op.(type) {
	case *Acquire:
		if op.TTL != 0 && !c.Session.IsZero() {
			return errors.New("a TTL and a session")
		}
		if op.Latest && (op.Wait == 0 || c.Seq == 0) {
			return errors.New("latest without a wait and a seq")
		}
		if op.Open != nil && c.Seq == 0 {
			return errors.New("open without a seq")
		}
		if err := cmp.Or(op.validate(), op.Open.validate()); err != nil {
			return err
		}
		return op.validateAttributes(c.Session)
	case *Release:
		return op.validate()
	case *Downgrade:
		return cmp.Or(CheckRun(op.Run), op.Name.validate(), validateToken(op.Token), validateStrength(op.Mode, op.Scope))
	case *Break:
		if (op.Token != 0 || op.Lift) && op.Request != 0 {
			return errors.New("a token and a request")
		}
		return cmp.Or(op.Name.validate(), validateToken(op.Token), validateText("reason", op.Reason, MaxReasonBytes), op.Client.validate())
	case *Promote:
		return cmp.Or(op.Name.validate(), validateText("reason", op.Reason, MaxReasonBytes), op.Client.validate())
	case *SetFreeze:
		return op.validate()
	case *Unfreeze:
		return op.validate()
	case *ResetBuildNumber:
		return op.validate()
	case *SetResource:
		return op.validate()
	case *OpenSession:
		return op.validate()
	case *CloseSession, *Thaw, *NoteBackup, *TrimHistory:
		return nil
	case *NoteTransfer:
		return validateText("member", op.To, MaxClientBytes)
	case *RaiseLevel:
		if op.Level > MaxLevel {
			return fmt.Errorf("level %d, and this build knows %d", op.Level, MaxLevel)
		}
		return nil
	case *ReleaseRun:
		return CheckRun(op.Run)
	}
	return errors.New("clients do not send it")
}

func (op *Acquire) validate() error {
	err := cmp.Or(CheckRun(op.Run), validateNames(op.Wants, func(w *Want) Name { return w.Name }),
		validateDuration("wait", op.Wait, 0, MaxLongWait), validateDuration("min hold", op.MinHold, 0, MaxWindow),
		validateText("reason", op.Reason, MaxReasonBytes), op.Client.validate())
	if err == nil && op.TTL != 0 {
		err = validateDuration("TTL", op.TTL, MinTTL, MaxTTL)
	}
	if err == nil && op.WaitTTL != 0 {
		err = validateDuration("TTL of the wait", op.WaitTTL, MinTTL, op.TTL)
	}
	if err != nil {
		return err
	}
	for i, w := range op.Wants {
		if i > 0 && op.Wants[i-1].Name.Text >= w.Name.Text {
			return errors.New("the names are not sorted, or one is there twice")
		}
		if err := validateStrength(w.Mode, w.Scope); err != nil {
			return err
		}
		if w.Name.Kind == Reference && op.Limit > 0 && (op.Limit == 1 || w.Mode == Exclusive) {
			return fmt.Errorf("a limit of %d in mode %v", op.Limit, w.Mode)
		}
	}
	if op.Limit > MaxLimit {
		return fmt.Errorf("a limit of %d", op.Limit)
	}
	return nil
}

// validate accepts nil.
func (op *OpenSession) validate() error {
	if op == nil {
		return nil
	}
	return cmp.Or(validateDuration("TTL", op.TTL, MinTTL, MaxTTL),
		validateDuration("lock delay", op.LockDelay, 0, MaxLockDelay), op.Client.validate())
}

func (op *Release) validate() error {
	err := cmp.Or(CheckRun(op.Run), validateNames(op.Gives, func(g *Give) Name { return g.Name }),
		validateText("failure", op.Failure, MaxFailureBytes))
	if err != nil {
		return err
	}
	hasOutcome := op.Failure != "" || op.Unfinished
	if op.Claim > NoClaim || op.Claim != ImplicitClaim && hasOutcome {
		return fmt.Errorf("the claim %d is unknown, or stands beside another outcome", op.Claim)
	}
	for i, g := range op.Gives {
		if slices.ContainsFunc(op.Gives[:i], func(other Give) bool { return other.Name == g.Name }) {
			return fmt.Errorf("%q is there twice", g.Name)
		}
		if err := validateToken(g.Token); err != nil {
			return err
		}
	}
	return nil
}

// validateNames accepts one key, or 1 to MaxWants references.
func validateNames[T any](items []T, nameOf func(*T) Name) error {
	if len(items) == 0 || len(items) > MaxWants {
		return fmt.Errorf("%d names, 1 to %d are allowed", len(items), MaxWants)
	}
	for i := range items {
		name := nameOf(&items[i])
		if err := name.validate(); err != nil {
			return err
		}
		if name.Kind == Key && len(items) > 1 {
			return errors.New("a key beside another name")
		}
	}
	return nil
}

// validate accepts what ParseKey and ParseReference return.
func (n Name) validate() error {
	if err := checkText(n.Text, MaxNameBytes); err != nil {
		return err
	}
	switch n.Kind {
	case Key:
		return nil
	case Reference:
		return validateCanonical(n.Text)
	}
	return fmt.Errorf("a name of kind %d", n.Kind)
}

func validateCanonical(ref string) error {
	segments := 0
	for segment := range strings.SplitSeq(ref, "/") {
		if segment == "" || segment == "." || segment == ".." {
			return fmt.Errorf("%q is not in canonical form", ref)
		}
		segments++
	}
	if segments > MaxSegments || !norm.NFC.IsNormalString(ref) {
		return fmt.Errorf("%q has too many segments or is not in NFC", ref)
	}
	return nil
}

func validateStrength(m Mode, s Scope) error {
	if m > Shared || s > Tree {
		return fmt.Errorf("mode %d and scope %d", m, s)
	}
	return nil
}

func validateToken(token uint64) error {
	if token >= MaxToken {
		return fmt.Errorf("token %d is too high", token)
	}
	return nil
}

func validateDuration(what string, d, least, most time.Duration) error {
	if d < least || d > most {
		return fmt.Errorf("a %s of %v, %v to %v are allowed", what, d, least, most)
	}
	return nil
}

func (c *Client) validate() error {
	return cmp.Or(validateText("client name", c.Name, MaxClientBytes), validateText("client host", c.Host, MaxClientBytes),
		validateText("client address", c.Address, MaxClientBytes))
}

// validateText accepts text for display, which may be empty.
func validateText(what, text string, most int) error {
	if len(text) > most || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return fmt.Errorf("a %s that is too long, not UTF-8 or has a control character", what)
	}
	return nil
}
