package web

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// Whatever an origin says, in whichever layer of the header, no shared cache may store the response afterwards.
func TestMakePrivate(t *testing.T) {
	f := func(want string, pairs ...string) {
		t.Helper()
		stored := &StoredHeader{Header: NewHeader(pairs...)}
		for name, resp := range map[string]*Response{
			"own":          NewResponse(200, nil, pairs...),
			"base":         {Status: 200, Base: new(NewHeader(pairs...))},
			"stored":       stored.NewAnswer(200),
			"stored again": stored.NewAnswer(200),
		} {
			resp.MakePrivate()
			resp.MakePrivate()
			got := ""
			for field := range resp.Fields() {
				got += field.Name + ": " + field.Value + "\n"
			}
			if got != want+"\n" || Judge(&Request{Method: http.MethodGet}, resp, time.Now(), time.Now()).Store {
				t.Errorf("%s: the header is %q, want %q", name, got, want)
			}
		}
		if fmt.Sprint(stored.Header) != fmt.Sprint(NewHeader(pairs...)) {
			t.Errorf("the stored header has changed to %v", stored.Header)
		}
	}
	f("Cache-Control: private")
	f("Cache-Control: no-store", "Cache-Control", "no-store")
	f("Cache-Control: private, no-store, must-understand", "Cache-Control", "no-store, must-understand")
	f("Cache-Control: private, max-age=60, immutable", "Cache-Control", "Public,max-age=60, s-maxage=600 ,immutable")
	f(`Cache-Control: private, no-cache="a, public", max-age=1`, "Cache-Control", `private="a, b", no-cache="a, public", max-age=1`)
	f("Cache-Control: private, no-store", "Cache-Control", `max-age=1, x="open`)
	f("ETag: \"1\"\ncache-control: private, max-age=1", "ETag", `"1"`, "cache-control", "max-age=1", "CDN-Cache-Control", "max-age=9",
		"weir-cache-control", "max-age=9", "Surrogate-Control", "max-age=9", "Edge-Control", "cache-maxage=9s", "X-Accel-Expires", "9")
}

func TestAStoredHeaderIsMadePrivateOnce(t *testing.T) {
	stored := &StoredHeader{Header: NewHeader("Cache-Control", "max-age=1", "CDN-Cache-Control", "max-age=2")}
	resp := stored.NewAnswer(200)
	resp.Header.Add("Age", "1")
	if n := testing.AllocsPerRun(100, func() {
		resp.Base = &stored.Header
		resp.MakePrivate()
	}); n != 0 || resp.Header.Len() != 1 {
		t.Errorf("%v allocations, and the own fields are %v: one that hides a shared field has listeners render all anew", n, resp.Header)
	}

	for _, capped := range []string{"max-age=1", "max-age=0, must-revalidate"} { // as the edge caps the lifetime of a live playlist
		n := testing.AllocsPerRun(100, func() {
			resp.Base = &stored.Header
			resp.Header.Set("Cache-Control", capped)
			resp.MakePrivate()
		})
		if got := resp.Get("Cache-Control"); n != 0 || got != "private, "+capped {
			t.Errorf("%s became %s, with %v allocations", capped, got, n)
		}
	}
}
