package s3

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/blob"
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

// Snapshots have customers' data, so one that is deleted must not stay as a version.
func TestAPurgeLeavesNothingOfDeletedObjectsOrSaysWhy(t *testing.T) {
	const denied = "<Error><Code>AccessDenied</Code></Error>"
	entry := func(kind, key, id string, latest bool) string {
		return fmt.Sprintf("<%s><Key>tv/%s</Key><VersionId>%s</VersionId><IsLatest>%t</IsLatest><Size>%d</Size></%[1]s>", kind, key, id, latest, len(id))
	}
	listing := "<ListVersionsResult>" + entry("DeleteMarker", "a", "a3", true) + entry("Version", "a", "a2", false) + entry("Version", "a", "null", false) +
		entry("Version", "b", "b1", false) + entry("DeleteMarker", "b", "b2", true) +
		entry("Version", "current", "c3", true) + entry("DeleteMarker", "current", "c2", false) + entry("Version", "current", "c1", false) +
		entry("DeleteMarker", "foreign", "f2", true) + entry("Version", "foreign", "f1", false) + "</ListVersionsResult>"
	f := func(refused, wantDeleted, wantError string, versioned bool) {
		t.Helper()
		var deleted []string
		b := open(t, "http://127.0.0.1:1", Options{Prefix: "tv"})
		b.transport.versioned.Store(versioned)
		intercept(b, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
			query := r.URL.Query()
			switch {
			case slices.ContainsFunc(strings.Fields(refused), func(word string) bool { return query.Has(word) || query.Get("versionId") == word }):
				return respond(403, denied), nil
			case query.Has("versions"):
				return respond(200, listing), nil
			case query.Has("lifecycle"):
				return respond(200, "<LifecycleConfiguration><Rule><Status>Enabled</Status><NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"+
					"</NoncurrentVersionExpiration></Rule></LifecycleConfiguration>"), nil
			}
			deleted = append(deleted, query.Get("versionId"))
			return respond(204, ""), nil
		})
		err := b.Purge(t.Context(), "", func(all []blob.Info) iter.Seq[string] {
			if want := []blob.Info{{Key: "a", Size: 4}, {Key: "b", Size: 2}, {Key: "foreign", Size: 2}}; !slices.Equal(all, want) {
				t.Errorf("the deleted objects are %v", all)
			}
			return slices.Values([]string{"a", "b", "current"})
		})
		if strings.Join(deleted, " ") != wantDeleted || (err != nil) != (wantError != "") || !strings.Contains(fmt.Sprint(err), wantError) {
			t.Errorf("without %q: deleted %q, %v", refused, deleted, err)
		}
	}
	f("lifecycle", "a2 null a3 b1 b2", "", false)
	f("lifecycle a2", "b1 b2", "object lock", false)
	f("a2", "b1 b2", "", true)
	f("lifecycle versions", "", "s3:ListBucketVersions", true)
	f("lifecycle versions", "", "", false)
}
