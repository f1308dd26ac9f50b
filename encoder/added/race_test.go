package added

import (
	"context"
	"log/slog"
	"sync"
	"testing"
)

// afterAStop has an operator stop a channel at b, and at once start or remove it at a. That has to hold on both origins.
func afterAStop(t *testing.T, optionsOfA func(a, b *site) Options) {
	f := func(command func(*site) error, want string) {
		t.Helper()
		a, b := sites(t)
		a.add("news", "one")
		agree(a, b, "news=one")
		o := optionsOfA(a, b)
		o.File, o.Paired, o.Log = a.file, true, slog.New(slog.DiscardHandler)
		var err error
		a.Channels, err = Open(o)
		a.must(err)
		b.must(b.SetOnAir("news", false))
		a.must(command(a))
		agree(a, b, want)
	}
	f(func(a *site) error { return a.SetOnAir("news", true) }, "news=one")
	f(func(a *site) error { return a.Remove("news") }, "")
}

// The stop arrives after a has read its records, while it writes its file.
func TestACommandHoldsWhenThePeersChangeArrivesDuringIt(t *testing.T) {
	afterAStop(t, func(a, b *site) Options {
		return Options{Records: heldStore{a.db, sync.OnceFunc(func() { a.must(a.db.Mirror().Pull(t.Context(), b.db.Mirror())) })}}
	})
}

// The stop has not arrived at all. As concurrent changes the two would conflict, and a removal loses any conflict.
func TestACommandFetchesThePeersChangesFirst(t *testing.T) {
	afterAStop(t, func(a, b *site) Options {
		return Options{Records: a.db, Fetch: func(ctx context.Context) error { return a.db.Mirror().Pull(ctx, b.db.Mirror()) }}
	})
}
