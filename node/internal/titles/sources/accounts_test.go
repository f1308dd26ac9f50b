package sources

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"weir/encoder/added"
	"weir/encoder/input"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
)

// accountOf returns the name and the limit of the account that a channel's input uses.
func accountOf(s *Store, channel, text string) string {
	in, err := input.Parse(text)
	if err != nil {
		return err.Error()
	}
	name, connections := s.Account(channel, &in)
	return fmt.Sprint(name, " ", connections)
}

func TestAnInputCountsAgainstItsOwnAccount(t *testing.T) {
	all := &state{sources: map[string]*source{}, members: map[string]map[string]member{}}
	add := func(name string, from location, limit int, streams ...string) {
		x := &source{location: from, Rank: len(all.sources), Allowed: limit}
		all.sources[name], all.members[name] = x, map[string]member{}
		for i, stream := range streams {
			host, _, _ := strings.Cut(stream, "/")
			x.Hosts = append(x.Hosts, host)
			all.members[name][fmt.Sprint("c", i)] = member{Entry: api.Entry{Input: "http://" + stream}}
		}
	}
	add("first", location{URL: "http://a", Username: "ann", Password: "p/1"}, 1, "a/live/ann/p%2F1/1.ts")
	add("second", location{URL: "http://a/get.php?username=bob&password=p2"}, 2, "a/bob/p2/1", "b/bob/p2/2")
	add("mirror", location{URL: "http://c", Username: "ann", Password: "p/1"}, 1, "c/live/ann/p%2F1/1.ts")
	add("saved", location{File: "bob.m3u"}, 0, "d/bob/p2/1", "d/bob/p2/2")
	add("other", location{URL: "http://e", Username: "ann", Password: "p3"}, 3, "e/live/ann/p3/1.ts")
	add("news", location{File: "news.m3u"}, 4, "f/news.m3u8", "g/more.m3u8")
	add("sport", location{File: "sport.m3u"}, 4, "f/sport.m3u8")
	add("token1", location{File: "1.m3u"}, 5, "h/a.m3u8?token=x", "h/b.m3u8?token=x")
	add("token2", location{File: "2.m3u"}, 6, "h/a.m3u8?token=y")
	add("elsewhere", location{URL: "http://i", Username: "ann", Password: "p/1"}, 7, "i/live/ann/p%2F1/1.ts", "i/live/ann/p%2F1/9.ts")
	all.members["elsewhere"]["c0"] = member{Entry: api.Entry{Input: "http://i/live/ann/p%2F1/1.ts", Title: "Another station"}}
	add("part", location{URL: "http://j", Username: "ann", Password: "p3"}, 3, "j/live/ann/p3/8.ts")
	all.sources["other"].Entries, all.sources["part"].Entries, all.sources["part"].Groups = 500, 498, []string{"Sport"}
	var s Store
	s.current.Store(all.with(nil))
	f := func(channel, stream, want string) {
		t.Helper()
		if got := accountOf(&s, channel, "http://"+stream); got != want {
			t.Errorf("%s: %q, want %q", stream, got, want)
		}
	}
	f("c0", "a/live/ann/p%2F1/1.ts|User-Agent=x", "first 1")
	f("c0", "a/bob/p2/1", "second 2")
	f("c1", "b/bob/p2/2", "second 2")
	f("c0", "c/live/ann/p%2F1/1.ts", "first 1")
	f("c1", "d/bob/p2/2", "second 2")
	f("c0", "e/live/ann/p3/1.ts", "other 3")
	f("c1", "g/more.m3u8", "news 4")
	f("c0", "f/sport.m3u8", "news 4")
	f("c0", "h/a.m3u8?token=x", "token1 5")
	f("c0", "h/a.m3u8?token=y", "token2 6")
	f("c0", "i/live/ann/p%2F1/1.ts", "elsewhere 7")
	f("c0", "j/live/ann/p3/8.ts", "other 3")
	f("own", "z/live/bob/p2/7.ts", "second 2")
	f("own", "f/film.m3u8", "news 4")
	f("own", "a/live/eve/p9/7.ts", " 0")
	f("own", "z/film.m3u8", " 0")
}

// A lateCopy is another node's copy of the records. That has them up to a position, and has announced only the channels.
type lateCopy struct {
	records.Store
	upTo uint64
}

func (c *lateCopy) Changes(ctx context.Context, kind string, after uint64) ([]records.Record, error) {
	page, err := c.Store.Changes(ctx, kind, after)
	for len(page) > 0 && page[len(page)-1].Position > c.upTo {
		page = page[:len(page)-1]
	}
	return page, err
}

func (c *lateCopy) Changed(of string) <-chan struct{} {
	announced := make(chan struct{})
	if of != kind {
		close(announced)
	}
	return announced
}

// Another node receives an import record by record. If it had a channel before its limit, the provider would see a connection
// too many.
func TestANodeKnowsTheLimitOfEachChannelThatItHas(t *testing.T) {
	r := newRig(t)
	there := &lateCopy{Store: r.db}
	lists, err := Open(t.Context(), there)
	r.ok(err)
	channels, err := added.Open(added.Options{Records: there, ReadOthers: lists.CatchUp, Log: slog.Default()})
	r.ok(err)
	r.is(r.send(api.ImportRequest{Source: "partner", Connections: new(1)}, "One h/1.ts", "Two h/2.ts"), "added one, added two")
	for ; channels.Len() < 2 && there.upTo < 100; there.upTo++ {
		channels.Sync()
		for _, name := range channels.Names() {
			r.is(accountOf(lists, name, r.inputs(name)[0]), "partner 1")
		}
	}
	r.is(channels.Len(), "2")
}
