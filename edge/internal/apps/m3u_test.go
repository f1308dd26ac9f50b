package apps

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"weir/edge/internal/personal"
	"weir/edge/internal/request"
)

// Viewers share the parts of their lists, and still each has exactly their titles with their own link, or with none.
func TestAListInPartsIsTheFilteredOne(t *testing.T) {
	r := newRig(t)
	theirs := r.text(r.Fetch(t.Context(), request.ListPath))
	for mix := range 12 {
		opens := func(path string) bool { // mixes differ in channels, and only some of them in videos
			variant := mix
			if strings.HasPrefix(path, "/vod/") {
				variant = mix % 2
			}
			return crc32.ChecksumIEEE(fmt.Append(nil, variant, path))%3 != 0
		}
		v := &Viewer{Site: site, Prefix: []string{"/s/ann", "/s/bob", ""}[mix%3], Reach: fmt.Sprint(mix), Opens: opens}
		rewrite := (&personal.List{Base: "http://origin", Site: site, Prefix: v.Prefix, Opens: opens}).Rewriter()
		var want []byte
		for line := range strings.Lines(theirs) {
			want = rewrite(want, []byte(line))
		}
		for _, coding := range []string{"gzip", "identity"} {
			if got := r.text(r.Browse(t.Context(), accepting(coding), request.ListPath, v)); got != string(want) {
				t.Errorf("mix %d, %s: %d bytes, want %d:\n%.400q", mix, coding, len(got), len(want), got)
			}
		}
	}
}

// An add-on of channels costs no further list of movies. With equal credentials, an equal tag shows that it is shared.
func TestMixesWithTheSameVideosShareTheirList(t *testing.T) {
	r := newRig(t)
	l, err := r.opts.Lineups.Get(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	tagOf := func(action, lacks string) string {
		a := &Account{Viewer: Viewer{Site: site, Prefix: "/s/ann", Reach: lacks, Opens: func(path string) bool { return !strings.HasPrefix(path, lacks) }}}
		req := accepting("gzip")
		req.Query = "action=" + action
		f, err := formOf(req)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := r.list(t.Context(), &apiRequest{form: f, req: req, account: a, lineup: l})
		if err != nil {
			t.Fatal(err)
		}
		return resp.Get("ETag")
	}
	f := func(action, one, other string, shared bool) {
		t.Helper()
		if (tagOf(action, one) == tagOf(action, other)) != shared {
			t.Errorf("%s without %s and without %s: shared is %t", action, one, other, !shared)
		}
	}
	f("get_vod_streams", "/live/red", "/live/blue", true)
	f("get_vod_streams", "/vod/red", "/vod/blue", false)
	f("get_live_streams", "/vod/red", "/vod/blue", true)
	f("get_live_streams", "/live/red", "/live/blue", false)
}
