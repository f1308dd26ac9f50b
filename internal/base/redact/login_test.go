package redact

import "testing"

func TestAURLWithALoginIsToldFromOthers(t *testing.T) {
	for url, want := range map[string]bool{
		"http://ann:tulips@tv.example/a.png":        true,
		"https://tv.example/a.png?token=4f1c":       true,
		"https://tv.example/a?w=1&amp;api_key=4f1c": true,
		"https://tv.example/a?Access-Token=4f1c":    true,
		"https://tv.example/a@2x.png?w=360&h=270":   false,
		"https://tv.example/token/a.png?keyword=tv": false,
	} {
		if HasLogin(url) != want {
			t.Errorf("%s has a login: %v", url, !want)
		}
	}
}
