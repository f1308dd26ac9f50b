package sources

import (
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
)

// An upgrade leaves each EPG ID with the channel that has it, and a new list comes after all others.
func TestOnlyNewListsYieldTheirEPGIDs(t *testing.T) {
	r := newRig(t)
	r.send(api.ImportRequest{Source: "first", From: "first.m3u"}, "A h/a")
	r.send(api.ImportRequest{Source: "second", From: "second.m3u"}, "B other/b")
	r.is([]any{r.store.Lists().Of("a"), r.store.Lists().Of("b")}, "[{first 1} {second 2}]")

	asOf11 := r.store.current.Load().with([]records.Record{{Key: "second", Value: []byte(`{"file": "second.m3u", "rank": 1}`)}})
	r.is(asOf11.lists.Of("b"), "{second 0}")
}
