package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestAShopsURLIsKeptAsItIsPasted(t *testing.T) {
	got, err := ParseSetting("brand.renew_url", " HTTPS://shop.example:8443/{subscriber}?t={title},a#b\r\n", nil)
	if err != nil || got != "https://shop.example:8443/{subscriber}?t={title},a#b" {
		t.Error(got, err)
	}
}

// The app puts these URLs into links, which all viewers can read.
func TestAShopsURLIsAPlainWebAddress(t *testing.T) {
	f := func(typed, want string) {
		t.Helper()
		_, err := ParseSetting("brand.sign_up_url", typed, nil)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "s3cret") {
			t.Errorf("%q: %v, want %s", typed, err, want)
		}
	}
	for _, typed := range []string{"javascript:alert(1)", "shop.example/join", "//shop.example", "ftp://shop.example", "https:shop.example", "https:///join"} {
		f(typed, "http or https")
	}
	f("https://ann:s3cret@shop.example", "a user or a password")
	f("https://shop.example/a b", "blank")
	f("https://shop.example/?l={link}", "{subscriber} and {title}")
	f("https://{subscriber}.example/", "in its host")
	f("https://shop.example/"+strings.Repeat("a", maxShopURL), "QR code")
}
