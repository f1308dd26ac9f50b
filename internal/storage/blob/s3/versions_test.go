package s3

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/base/synctest"
)

// versioned returns a bucket with the prefix tv/weir whose server responds to a DELETE with a marker of that
// version ("": with none), and has the lifecycle rule that rule returns ("": it refuses to tell).
func versioned(t *testing.T, version string, rule func() string) *Bucket {
	b := open(t, "http://127.0.0.1:1", Options{Prefix: "tv/weir"})
	intercept(b, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
		switch {
		case r.Method == http.MethodDelete:
			res := respond(204, "")
			if version != "" {
				res.Header.Set("x-amz-delete-marker", "true")
				res.Header.Set("x-amz-version-id", version)
			}
			return res, nil
		case !r.URL.Query().Has("lifecycle"):
			return respond(200, "<ListBucketResult></ListBucketResult>"), nil
		case rule() == "":
			return respond(403, "<Error><Code>AccessDenied</Code></Error>"), nil
		}
		return respond(200, "<LifecycleConfiguration><Rule>"+rule()+"</Rule></LifecycleConfiguration>"), nil
	})
	return b
}

// On Backblaze B2, and wherever versioning is on, the operator would pay for the whole archive for ever.
func TestABucketThatKeepsDeletedObjectsGetsAWarningUntilARuleDeletesThem(t *testing.T) {
	const (
		enabled = "<Status>Enabled</Status>"
		expires = "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"
	)
	f := func(version, first string, want bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var rule atomic.Pointer[string]
			b := versioned(t, version, func() string { return *cmp.Or(rule.Load(), &first) })
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go b.Run(ctx)
			must(t, b.Delete(ctx, "a"))
			time.Sleep(2 * probeFailing)
			if all := b.Warnings().Texts(); len(all) > 0 != want || want && !strings.Contains(all[0], "lifecycle rule") {
				t.Errorf("version %q, rule %q: warnings %q", version, first, all)
			}
			rule.Store(new(enabled + expires))
			time.Sleep(2 * rulesEvery)
			if len(b.Warnings()) > 0 {
				t.Errorf("after the rule was added: %q", b.Warnings())
			}
		})
	}
	f("", "", false)
	f("null", "", false) // versioning is suspended
	f("v1", "", true)
	f("v1", enabled+expires+"<Filter><Prefix>tv/</Prefix></Filter>", false)
	f("v1", enabled+expires+"<Filter><Prefix>logs/</Prefix></Filter>", true)
	f("v1", enabled+expires+"<Prefix>logs/</Prefix>", true)
	f("v1", enabled+expires+"<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>", true)
	f("v1", "<Status>Disabled</Status>"+expires, true)
	f("v1", enabled+"<Expiration><Days>1</Days></Expiration>", true)
}
