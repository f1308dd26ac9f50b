package watermarks

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/directory"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/records"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newKeys(t *testing.T) *Keys {
	db, err := records.Open(records.Options{})
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return New(Options{Records: db, Sync: func(context.Context) error { return nil }, Log: slog.New(slog.DiscardHandler)})
}

func allOf(t *testing.T, k *Keys, want int) []watermark.Key {
	t.Helper()
	all, err := k.All(t.Context())
	if err != nil || len(all) != want {
		t.Fatalf("there are %d keys, want %d: %v", len(all), want, err)
	}
	return all
}

func TestEachGenerationStaysAndOnlyTheNewestReachesEdges(t *testing.T) {
	k, plain := newKeys(t), &directory.Directory{}
	current := k.Announcing(func() *directory.Directory { return plain }, func() []string { return []string{"of edges"} })
	if current() != plain {
		t.Error("a service without a key has another directory")
	}
	for range 2 {
		_, err := k.Pictures(t.Context())
		must(t, err)
	}
	must(t, k.Renew(t.Context(), true))
	must(t, k.Renew(t.Context(), false))
	all := allOf(t, k, 3)
	if all[0].Pictures == all[1].Pictures || all[1].Pictures != all[2].Pictures {
		t.Error("only an operator's replacement should change the patterns")
	}
	d := current()
	if got := d.Watermarks.Open([]string{"of edges"}); got == nil || *got != all[0].Codes || d != current() {
		t.Error("the directory lacks the newest codes, or keeps changing")
	}
	if d.CodeKey != nil || d.Watermarks.Open([]string{"of a CDN"}) != nil {
		t.Error("others than edges can read the key")
	}
}

// The origins of a split pair each mark a channel, and one has a clock that is ahead.
func TestKeysThatWereMadeApartAllStay(t *testing.T) {
	k := newKeys(t)
	must(t, k.Renew(t.Context(), false))
	theirs := watermark.Key{Codes: watermark.CodeKey{1}, Made: time.Now().Add(time.Hour).UTC()}
	value, _ := json.Marshal(theirs)
	must(t, k.o.Records.Merge(t.Context(), false, records.Record{Kind: kind, Key: theirs.Codes.ID(), Value: value, Version: 1}))
	must(t, k.Renew(t.Context(), false))
	if all := allOf(t, k, 3); all[1].Codes != theirs.Codes {
		t.Error("the replacement is not the key in use")
	}
}

func TestTheCodesOfRelease12AreReplacedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeys(t)
		go func() { _ = k.Run(t.Context()) }()
		synctest.Wait()
		allOf(t, k, 0)
		must(t, k.o.Records.Write(t.Context(), records.Change{Kind: kind, Key: seedRecord, Value: []byte(`{"key": "AQID"}`)}))
		time.Sleep(time.Minute)
		all, former := allOf(t, k, 2), watermark.KeyFromSeed([]byte{1, 2, 3})
		if all[1] != former || all[0].Codes == former.Codes || all[0].Pictures != former.Pictures || len(k.Warnings()) > 0 {
			t.Errorf("the keys are %v, and the warnings %v", all, k.Warnings())
		}
	})
}

func TestADamagedKeyIsAProblem(t *testing.T) {
	k := newKeys(t)
	must(t, k.o.Records.Write(t.Context(), records.Change{Kind: kind, Key: "0badc0de", Value: []byte(`{"codes": [1]}`)}))
	allOf(t, k, 0)
	if got := k.Warnings().Texts(); len(got) != 1 || !strings.Contains(got[0], "0badc0de") {
		t.Errorf("the warnings are %q", got)
	}
}
