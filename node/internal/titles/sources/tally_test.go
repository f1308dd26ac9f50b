package sources

import (
	"testing"

	"weir/internal/protocol/api"
)

// The operator's page asks every few seconds, and must show a deletion and a refresh at once.
func TestAPageOfAListsChannelsCostsAPageAndFollowsChanges(t *testing.T) {
	r := newRig(t)
	p := r.addPartner(t, m3u(numbered(300)...))
	look := func() []any {
		source, err := r.Get(t.Context(), "partner")
		r.ok(err)
		page, err := r.Channels(t.Context(), "partner", func(all []api.SourceChannel) []api.SourceChannel { return all[:2] })
		r.ok(err)
		return []any{source.Listed, source.Gone, source.Deleted, page[0].Channel, page[1].Channel, page[1].State}
	}
	r.is(look(), "[300 0 0 c1 c2 "+api.InList+"]")
	before := r.tallied(r.store.current.Load())["partner"]
	if n := testing.AllocsPerRun(5, func() { look() }); n > 100 || r.tallied(r.store.current.Load())["partner"] != before {
		t.Errorf("a page of two among 300 takes %v allocations, or they are counted again", n)
	}
	r.ok(r.lineup.Added.SetOnAir("c1", false))
	if r.tallied(r.store.current.Load())["partner"] != before {
		t.Error("they are counted again after an edit")
	}
	text := r.lineup.Added.Definition("c2")
	r.ok(r.lineup.Added.Remove("c2"))
	look()
	r.ok(r.lineup.Added.Define("c2", text))
	r.is(look(), "[300 0 0 c1 c2 "+api.InList+"]")
	r.ok(r.lineup.Added.Remove("c2"))
	r.is(look(), "[299 0 1 c1 c2 "+api.Deleted+"]")
	p.list.Store(m3u(numbered(299)...))
	r.refresh()
	r.is(look(), "[298 1 1 c300 c1 "+api.InList+"]")
}
