package refusal

import (
	"testing"

	"lockd/api"
)

func TestOnlyTheRefusalOfAnUnknownFieldNamesOne(t *testing.T) {
	unknown := api.UnmarshalRequest([]byte(`{"colour":1}`), new(api.LockAcquire)).Error()
	wrongValue := api.UnmarshalRequest([]byte(`{"limit":"x"}`), new(api.LockAcquire)).Error()
	for _, c := range []struct {
		code         api.Code
		detail, want string
	}{
		{api.CodeInvalidRequest, unknown, "colour"},
		{api.CodeInvalidRequest, wrongValue, ""},
		{api.CodeOccupied, unknown, ""},
	} {
		if got := UnknownField(api.NewProblem(c.code, c.detail)); got != c.want {
			t.Errorf("%s: %s: the field is %q, want %q", c.code, c.detail, got, c.want)
		}
	}
}
