package advice

import "testing"

func TestALikelyNameIsATypoAndNotASibling(t *testing.T) {
	known := []string{"prod/shop", "prod/web-a", "staging/db", "build-17", "node1", "/var/key"}
	for name, want := range map[string]string{
		"Prod": "prod", "production": "prod", "prd": "prod", "prdo": "prod", "stage": "staging", "prod/...": "prod",
		"shop": "prod/shop", "prod.shop": "prod/shop", "production/shpo": "prod/shop", "build17": "build-17",
		"prod/web-b": "", "prod/blog": "", "prod-eu": "", "build-18": "", "node2": "", "prod/db": "", "live": "",
	} {
		if got := likelyName(name, known); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
