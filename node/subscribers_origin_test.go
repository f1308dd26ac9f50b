package node

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

const originsSecret = "the-origins-secret-of-subscribers"

func (o operator) subscribes(name string, r api.SubscriberRequest) api.Subscriber {
	o.t.Helper()
	s, err := o.Subscriber(o.t.Context(), http.MethodPut, name, r)
	if err != nil {
		o.t.Fatal(err)
	}
	return s
}

// feeds requests the feed as an edge does, and returns its frames as text, and the next cursor.
func (o operator) feeds(cursor string) (frames, next string) {
	o.t.Helper()
	status, body := ask(o.t, "GET", "http://"+o.Addrs().Viewers+subscriber.FeedPath,
		subscriber.CredentialField, subscriber.NewKeys(originsSecret).Credential(), subscriber.CursorField, cursor)
	for c, err := range subscriber.Decode(strings.NewReader(body)) {
		if err != nil || status != http.StatusOK {
			o.t.Fatal(status, body, err)
		}
		frames, next = frames+fmt.Sprintf("%c%s ", c.Op, c.Subscriber.Name), c.Cursor
	}
	return frames, next
}

// continuesAt adds a subscriber at one origin and another at the other. An edge that changes origins gets only the second.
func continuesAt(a, b operator) {
	t := a.t
	ann := a.subscribes("ann", api.SubscriberRequest{})
	frames, cursor := a.feeds("")
	eventually(t, "the same link at the other origin", func() bool {
		s, _ := b.Subscriber(t.Context(), http.MethodGet, "ann", nil)
		return s.Link == ann.Link
	})
	b.subscribes("bob", api.SubscriberRequest{})
	for _, o := range []operator{b, a} {
		if next, _ := o.feeds(cursor); frames != "R P Sann C " || next != "Sbob C " {
			t.Errorf("%q, and then %q", frames, next)
		}
	}
	// A billing system sends each request to either origin. One that had not seen the suspension would find nothing to change.
	for i := range 5 {
		name := fmt.Sprint("cy", i)
		a.subscribes(name, api.SubscriberRequest{})
		if again := b.subscribes(name, api.SubscriberRequest{}); again.Password != "" {
			t.Fatal("the repeated request has generated a second password")
		}
		suspended := a.subscribes(name, api.SubscriberRequest{Suspended: new(true)})
		if resumed := b.subscribes(name, api.SubscriberRequest{Suspended: new(false)}); resumed.Version <= suspended.Version {
			t.Fatalf("%+v does not replace %+v", resumed, suspended)
		}
		if _, err := a.Subscriber(t.Context(), http.MethodDelete, name, nil); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnlyATokenThatMayChangeThingsGetsALink(t *testing.T) {
	t.Parallel()
	c := originConfig()
	c.Admin.Tokens, c.Store.Dir, c.Subscribers.Secret = namedTokens(), t.TempDir(), originsSecret
	o := startOrigin(t, c)
	called[api.Subscriber](t, o, 201, "PUT", api.SubscribersPath+"/cy", "{}")
	url := "http://" + o.Addrs().Admin + api.SubscribersPath + "/cy"
	for _, token := range []string{annSecret, readerSecret} {
		if status, text := ask(t, "GET", url, "Authorization", "Bearer "+token); status != http.StatusOK || strings.Contains(text, subscriber.LinkPrefix) != (token == annSecret) {
			t.Errorf("with %q: %d %s", token, status, text)
		}
	}
}

func TestBothOriginsOfAPairHaveTheSubscribers(t *testing.T) {
	tier.LongIfRaced(t)
	a, b := newPairSites(t)
	for _, s := range []*pairSite{a, b} {
		s.write("subscribers.secret", originsSecret)
		s.more = "subscribers: {secret_file: subscribers.secret}"
		s.start("the-key-of-a-pair-with-subscribers")
	}
	continuesAt(a.operator, b.operator)
}

func TestAllOriginsOfAFleetHaveTheSubscribers(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	join := func() operator {
		cfg := originConfig()
		cfg.Database, cfg.Fleet.Listen, cfg.Subscribers.Secret = pg.URL, "127.0.0.1:0", originsSecret
		return newOperator(t, cfg)
	}
	a, b := join(), join()
	continuesAt(a, b)

	file := []byte("name,password\n")
	for i := range 5000 { // more than a page of the database's changes
		file = fmt.Appendf(file, "customer%d,hunter2\n", i)
	}
	if _, err := a.ImportSubscribers(t.Context(), bytes.NewReader(file), nil); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the import at the other origin", func() bool { all, _ := b.Subscribers(t.Context(), nil); return all.Total == 5002 })
}
