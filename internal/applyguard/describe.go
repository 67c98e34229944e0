package applyguard

import (
	"fmt"
	"reflect"

	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

const undecodable = "an operation that this build cannot decode"

// describeEntry returns a line for each operation of entry, in the order in which they are applied. The
// lines go into logs and bug reports, so they quote what clients have sent, and contain no API token and
// no session id.
func describeEntry(entry *raft.Log) []string {
	if entry.Type != raft.LogCommand {
		return nil
	}
	batch, err := fsm.DecodeBatch(entry.Data)
	if err != nil {
		return []string{undecodable}
	}
	var lines []string
	for _, command := range batch.Commands {
		lines = append(lines, describeCommand(command))
	}
	if len(batch.Members) > 0 {
		lines = append(lines, describeMemberChange(batch.Members))
	}
	if len(batch.Access) > 0 {
		lines = append(lines, describeUserChange(batch.Access))
	}
	return lines
}

func describeCommand(encoded []byte) string {
	cmd, err := fsm.DecodeCommand(encoded)
	if err != nil {
		return undecodable
	}
	text := typeName(cmd.Op)
	switch op := cmd.Op.(type) {
	case *gate.StartTerm, *gate.Expire, *gate.StepClock:
		return text + " by the leader"
	case *gate.Acquire:
		if len(op.Wants) > 0 {
			text += names(op.Wants[0].Name, len(op.Wants))
		}
		text += forRun(op.Run)
	case *gate.Release:
		if len(op.Gives) > 0 {
			text += names(op.Gives[0].Name, len(op.Gives))
		}
		text += forRun(op.Run)
	case *gate.ReleaseRun:
		text += forRun(op.Run)
	case *gate.Downgrade:
		text += names(op.Name, 1) + forRun(op.Run)
	case *gate.Break:
		text += names(op.Name, 1)
	case *gate.Promote:
		text += names(op.Name, 1)
	case *gate.SetFreeze:
		text += names(op.Name, 1)
	case *gate.Unfreeze:
		text += names(op.Name, 1)
	case *gate.ResetBuildNumber:
		text += names(op.Name, 1)
	case *gate.SetResource:
		text += names(op.Name, 1)
	}
	return text + byCaller(cmd.Caller)
}

func describeMemberChange(encoded []byte) string {
	op, err := fsm.DecodeMemberOp(encoded)
	if err != nil {
		return undecodable
	}
	return typeName(op) + " in the registry of members"
}

func describeUserChange(encoded []byte) string {
	cmd, err := fsm.DecodeAccessCommand(encoded)
	if err != nil {
		return undecodable
	}
	text := typeName(cmd.Op)
	switch op := cmd.Op.(type) {
	case *access.AddUser:
		text += fmt.Sprintf(" %q", op.Name)
	case *access.SetRules:
		text += fmt.Sprintf(" %q", op.Name)
	case *access.RotateToken:
		text += fmt.Sprintf(" %q", op.Name)
	case *access.RemoveUser:
		text += fmt.Sprintf(" %q", op.Name)
	}
	return text + byCaller(cmd.Caller)
}

// typeName names any operation, so a new one needs no case above.
func typeName(op any) string { return reflect.TypeOf(op).Elem().Name() }

func names(first gate.Name, count int) string {
	text := fmt.Sprintf(" %s %q", first.Kind, first.Text)
	if count > 1 {
		text += fmt.Sprintf(" and %d more", count-1)
	}
	return text
}

func forRun(run string) string { return fmt.Sprintf(" for run %q", run) }

func byCaller(caller gate.Caller) string {
	text := fmt.Sprintf(" by user %q", caller.User.Name())
	if caller.User == gate.Nobody {
		text = " by an anonymous client"
	}
	if caller.Address != "" {
		text += fmt.Sprintf(" at %q", caller.Address)
	}
	return text
}
