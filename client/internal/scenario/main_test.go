package scenario

import (
	"testing"

	"lockd/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.UnsetProxyVariables()
	m.Run()
}
