package node

import (
	"context"
	"testing"

	"weir/internal/protocol/directory"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/records"
	"weir/node/config"
)

func TestTheKeyForWatermarksIsMadeOnceAndReachesTheDirectory(t *testing.T) {
	open := func() *records.DB {
		db, err := records.Open(records.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = db.Close() })
		return db
	}
	keyOf := func(db *records.DB, shared ...string) watermark.Key {
		key, err := makeWatermarkKey(t.Context(), db, func(context.Context) error { return nil }, shared)
		if err != nil {
			t.Fatal(err)
		}
		return *key
	}
	db, plain := open(), &directory.Directory{}
	current := announceCodeKey(&originEnv{}, db, func() *directory.Directory { return plain })
	if current() != plain {
		t.Error("a service without a key has another directory")
	}
	key := keyOf(db)
	if d := current(); d.CodeKey == nil || *d.CodeKey != key.Codes() || d != current() {
		t.Error("the directory lacks the key of the codes, or keeps changing")
	}
	if keyOf(db) != key || keyOf(db, "of a later peer") != key {
		t.Error("the key was replaced")
	}
	if keyOf(open()) == key {
		t.Error("two services have one key")
	}
	if first, second := keyOf(open(), "shared"), keyOf(open(), "shared", "former"); first != second {
		t.Error("the origins of a split pair make different keys")
	}
}

func TestAnOpenOriginWarnsOfItsMarkedChannels(t *testing.T) {
	f := func(listen, mode string, marked []string, want int) {
		t.Helper()
		cfg := &config.Origin{}
		cfg.Listen, cfg.Access.Mode = listen, mode
		if got := bypassWarnings(cfg, func() []string { return marked }); len(got) != want {
			t.Errorf("%s, %s, %q: %v", listen, mode, marked, got)
		}
	}
	f(":8080", config.AccessOpen, []string{"news"}, 1)
	f(":8080", config.AccessOpen, nil, 0)
	f(":8080", config.AccessPullKey, []string{"news"}, 0)
	f("127.0.0.1:8080", config.AccessOpen, []string{"news"}, 0)
}
