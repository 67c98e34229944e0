package operation

import (
	"testing"

	"lockd/api"
)

func TestLabelsInAResponseAreSorted(t *testing.T) {
	labels := api.Labels{"e": "1", "d": "1", "c": "1", "b": "1", "a": "1"}
	for range 20 {
		if got := string(Marshal(labels)); got != `{"a":"1","b":"1","c":"1","d":"1","e":"1"}` {
			t.Fatal(got)
		}
	}
}
