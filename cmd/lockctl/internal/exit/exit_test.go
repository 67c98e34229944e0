package exit

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"

	"lockd/api"
	"lockd/client"
)

func TestEachErrorHasItsExitCode(t *testing.T) {
	refused := func(code api.Code) error { return &client.Error{Problem: api.Problem{Code: code}} }
	for _, c := range []struct {
		err  error
		want int
	}{
		{nil, 0}, {errors.New("odd"), 125}, {Silent(3), 3}, {fmt.Errorf("run: %w", Usagef("wrong")), 64},
		{refused(api.CodeOccupied), 75}, {refused(api.CodeNotHeld), 1}, {refused("of_a_later_version"), 125},
		{errors.Join(context.DeadlineExceeded, refused(api.CodeForbidden)), 69}, {client.ErrUnreachable, 69},
	} {
		if got := Code(t.Context(), c.err); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
}

func TestASignalDecidesUnlessTheErrorHasItsOwnCode(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(Interrupted{syscall.SIGTERM})
	if plain, own := Code(ctx, ctx.Err()), Code(ctx, Silent(Lost)); plain != 143 || own != 79 {
		t.Errorf("%d and %d, want 143 and 79", plain, own)
	}
}
