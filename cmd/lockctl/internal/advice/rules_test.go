package advice

import "testing"

func TestOnlyMistypedRulesAreRefused(t *testing.T) {
	for want, rules := range [][]string{
		{"admin", "read *", " lock  prod/* ", "lock key:deploy*", "lock keystore", "lock db-1.example.com:5432"},
		{
			"lock prod,staging", "lock prod read *", "lock key deploy", "lock keys:deploy", "lock ref:prod",
			"lock 'prod'", "lock $TEAM", "lock web[12]", "read all", "lock !prod",
		},
	} {
		for _, rule := range rules {
			if err := CheckRules([]string{rule}); (err != nil) != (want == 1) {
				t.Errorf("%q: %v", rule, err)
			}
		}
	}
}
