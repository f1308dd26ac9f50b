package secret

import (
	"path"
	"reflect"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

func TestEachRowIsComplete(t *testing.T) {
	for _, s := range All() {
		if s.Does == "" || s.Exposes == "" || s.Holders == 0 || (s.Replacement == nil) == (s.ByHand == "") || Named(s.Name).Does != s.Does {
			t.Errorf("%s lacks a sentence, its holders or its one way of replacement, or has another's name", s.Name)
		}
		for _, pattern := range s.Files {
			if _, err := path.Match(pattern, ""); err != nil || IsMedia(pattern) {
				t.Errorf("%s is in %s, which is no pattern or has media: %v", s.Name, pattern, err)
			}
		}
	}
	name, _ := reflect.TypeFor[api.Secret]().FieldByName("Name")
	if got, want := name.Tag.Get("enum"), strings.Join(Names(), ","); got != want {
		t.Errorf("the API knows the secrets %s, and the table %s", got, want)
	}
}

func TestAKeyIsFoundInEachSpelling(t *testing.T) {
	for key, want := range map[string]string{
		"origin_key_file":                   api.SecretPull,
		"edge.issue.key.file":               api.SecretLinks,
		"edge.routes.3.tokens.keys_dir/a.b": "tokens' keys",
		"cdn.providers[].key":               "CDNs' keys",
		"origin.channels.24.7.outputs":      "outputs' keys",
		"channels.7.input":                  "providers' logins",
		"edge.cdn.providers":                "",
		"channels.input":                    "",
	} {
		if got := InKey(key); got == nil && want != "" || got != nil && got.Name != want {
			t.Errorf("%s has %+v, want %q", key, got, want)
		}
	}
	if !IsBelow("edge.cdn.providers") || IsBelow("cdn.currency") {
		t.Error("a section should have the secrets of its keys, and no others")
	}
}

func TestOnlyTheSameUseAndSecretOpenWhatIsSealed(t *testing.T) {
	sealed := Seal("one", []byte("text"), []string{"new", "former"})
	f := func(use, secret string, want bool) {
		t.Helper()
		if text, ok := sealed.Open(use, []string{"unrelated", secret}); ok != want || ok && string(text) != "text" {
			t.Errorf("%s for %s gives %q", secret, use, text)
		}
	}
	f("one", "new", true)
	f("one", "former", true)
	f("one", "other", false)
	f("two", "new", false)
}
