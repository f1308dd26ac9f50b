package signature

import (
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const site, secret = "https://cdn.example.com", "0123456789abcdef0123456789abcdef"

var expiry = time.Unix(2_000_000_000, 0)

func query(t *testing.T, kind, key, keyID string) string {
	t.Helper()
	sign, err := New(kind, site, key, keyID)
	if err != nil {
		t.Fatalf("%.40q: %v", key, err)
	}
	return sign("/live/news/720p/", expiry)
}

// refuses checks that New names the fault, and shows nothing of the key.
func refuses(t *testing.T, kind, key, keyID, want string) {
	t.Helper()
	_, err := New(kind, site, key, keyID)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("%s with %.40q: %v, want %q", kind, key, err, want)
	}
	if len(key) >= 8 && strings.Contains(err.Error(), key[len(key)/2-4:len(key)/2+4]) {
		t.Errorf("the error has a part of the key: %v", err)
	}
}

// A CDN can check weir's token with any library for JWT.
func TestWeirsTokenIsAJWT(t *testing.T) {
	var claims struct {
		jwt.RegisteredClaims
		Path []string
	}
	raw := strings.TrimPrefix(query(t, Weir, secret, ""), "token=")
	_, err := jwt.ParseWithClaims(raw, &claims, func(*jwt.Token) (any, error) { return []byte(secret), nil },
		jwt.WithValidMethods([]string{"HS256"}), jwt.WithStrictDecoding(), jwt.WithExpirationRequired(),
		jwt.WithTimeFunc(func() time.Time { return expiry.Add(-time.Second) }))
	if err != nil || !claims.ExpiresAt.Equal(expiry) || strings.Join(claims.Path, " ") != "/live/news/720p/" {
		t.Errorf("%+v: %v", claims, err)
	}
}

// Bunny's own signer for Python gives this query for the same arguments.
func TestBunnysTokenOpensADirectoryWithAnyParameters(t *testing.T) {
	const want = "token=HS256-E6EW0ieY3UWmyvK_uEbN4pJe0yN2LFfH80e74eTjWJs&token_ignore_params=true&token_path=%2Flive%2Fnews%2F720p%2F&expires=2000000000"
	if got := query(t, Bunny, secret, ""); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestAWrongSecretIsRefusedWithItsFault(t *testing.T) {
	refuses(t, "akamai", secret, "", "no kind of CDN")
	refuses(t, "", secret, "", "no kind of CDN")
	refuses(t, Weir, secret, "K2JCJMDEHXQW5F", "only CloudFront")
	refuses(t, Weir, secret[1:], "", "at least 32")
	refuses(t, Weir, secret+" "+secret, "", "a blank")
	refuses(t, Bunny, "", "", "too short")
	refuses(t, Bunny, secret+"\n", "", "a blank")
	refuses(t, Bunny, "“"+secret+"”", "", "not ASCII")
}

// A prefix goes into JSON, a query and CloudFront's pattern as it is.
func TestOnlyPathsThatNeedNoEscapingArePlain(t *testing.T) {
	f := func(want bool, paths ...string) {
		t.Helper()
		for _, path := range paths {
			if Plain(path) != want {
				t.Errorf("Plain(%q) is %v", path, !want)
			}
		}
	}
	f(true, "/", "/live/news/720p/", "/vod/A_b~c/x-1.m4s", "/live/news/720p/x-", "/a..b/c.")
	f(false, "", "live/", ".", "//a", "/a//b", "/a/./b", "/a/../b", "/a/..", "/.a")
	f(false, "/a*", "/a?", `/a"`, `/a\b`, "/a b", "/a+b", "/a%2Fb", "/a&b", "/a=b", "/a#", "/a;b", "/@1/", "/é", "/a\n", "/a\x00")
}
