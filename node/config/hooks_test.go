package config

import (
	"strings"
	"testing"
)

// weir check tells before an upgrade that an outage of the only protection refuses viewers.
func TestAHookThatIsTheOnlyProtectionIsNoted(t *testing.T) {
	f := func(onFailure, secret, want string) {
		t.Helper()
		c := &Edge{Hooks: Hooks{Authorize: "https://shop.example/", OnFailure: onFailure}}
		c.Subscribers.Secret = secret
		got := strings.Join(c.Warnings(), "\n")
		if !strings.Contains(got, want) || strings.Contains(got, "hooks.on_failure") != (want != "") {
			t.Errorf("%s: %q, want %q", onFailure, got, want)
		}
	}
	f(HookAllowsVerified, "", "are refused")
	f(HookAllows, "", "everybody is served")
	f(HookRefuses, "", "")
	f(HookAllowsVerified, "secret", "")
}
