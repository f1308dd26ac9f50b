package subscribers

import (
	"net/http"
	"strings"
	"testing"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// A billing system sends the password with each renewal, and may remove a customer and add them again.
func TestAReplacedLinkStaysDead(t *testing.T) {
	store := newStore(t, "")
	r := start(t, on(store))
	const tulips, roses = `{"password": "tulips"}`, `{"password": "roses"}`
	seen := map[string]bool{}
	isNew := func(step, link string) {
		t.Helper()
		if seen[link] || link == "" {
			t.Errorf("%s: the link %q has returned", step, link)
		}
		seen[link] = true
	}
	isNew("at first", r.put("ann", tulips).Link)
	alone, err := r.Accounts.NewLink(t.Context(), "Ann")
	check(t, err)
	isNew("alone", alone.Link)
	if again := r.put("ann", tulips); again.Link != alone.Link || again.Version != alone.Version || !r.logsIn("ann", "tulips") {
		t.Errorf("after the same password %+v, and before %+v", again, alone)
	}
	for range 2 {
		isNew("another password", r.put("ann", roses).Link)
		isNew("the former password", r.put("ann", tulips).Link)
	}
	_, err = r.Accounts.Remove(t.Context(), "ann", "")
	check(t, err)
	r = start(t, on(store))
	isNew("added again", r.put("ann", roses).Link)
	_, err = r.Bulk.Import(t.Context(), []byte("name,password\nann,tulips\n"), ImportOptions{})
	check(t, err)
	imported, err := r.Accounts.Get(t.Context(), "ann")
	check(t, err)
	isNew("imported", imported.Link)
	if !r.logsIn("ann", "tulips") || r.logsIn("ann", "roses") {
		t.Error("the last password is not the one that works")
	}
}

func TestALinkStaysDeadAfterARemovalThatLeftNoMark(t *testing.T) {
	r := start(t)
	link := r.put("ann", `{"password": "tulips"}`).Link
	e, err := r.replica.find("ann")
	check(t, err)
	check(t, r.o.Records.Write(t.Context(), records.Change{Kind: subscriberKind, Key: "ann", Replaces: e.version}))
	if r.put("ann", `{"password": "tulips"}`).Link == link {
		t.Error("the link has returned")
	}
}

// Edges of earlier releases check the whole hash, so it differs from theirs only where it must.
func TestALinkThatWasNeverReplacedFollowsFromThePassword(t *testing.T) {
	r, keys := start(t), subscriber.NewKeys(secret)
	for _, password := range []string{"tulips", "roses"} {
		if link := r.put("ann", `{"password": "`+password+`"}`).Link; !strings.HasSuffix(link, keys.Code(keys.Hash("ann", password)).Text()) {
			t.Errorf("%s: %s", password, link)
		}
	}
}

func TestTheFeedAdmitsTheSecretsThatCount(t *testing.T) {
	r, next := start(t), subscriber.NewKeys(secret).Successor()
	before := r.put("ann", `{"password": "tulips"}`)
	status := func(secret string) int {
		req := &web.Request{Method: http.MethodGet, Path: subscriber.FeedPath, Header: web.NewHeader(subscriber.CredentialField, subscriber.NewKeys(secret).Credential())}
		resp, err := r.Feed.Before(nil).Serve(t.Context(), req)
		check(t, err)
		defer resp.Close()
		return resp.Status
	}
	r.Feed.SetSecrets([]string{next, secret})
	if old, new := status(secret), status(next); old != http.StatusOK || new != http.StatusOK {
		t.Errorf("while both count: %d and %d", old, new)
	}
	r.Feed.SetSecrets([]string{next})
	if old, new := status(secret), status(next); old != http.StatusConflict || new != http.StatusOK {
		t.Errorf("afterwards: %d and %d", old, new)
	}
	restarted := start(t, on(r.o.Records), func(o *Options) { o.Secret = next })
	after, err := restarted.Accounts.Get(t.Context(), "ann")
	check(t, err)
	if after.Link == before.Link || !restarted.logsIn("ann", "tulips") || len(after.Warnings)+len(restarted.Warnings()) > 0 {
		t.Errorf("%+v, %q", after, restarted.Warnings())
	}
}
