package live

import (
	"context"
	"testing"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/edge/internal/stitch"
	"weir/internal/transport/web"
)

const onePlaylist = "/v/index.m3u8"

// stageWith returns a stage that has fetched onePlaylist with a query, and a function that makes requests for it.
func stageWith(t *testing.T, query string) (*Stage, func(query string) *request.Target) {
	a := NewPlaylists(PlaylistsOptions{NoPrefetch: true})
	c, err := cache.New(cache.Options{Bytes: 1 << 20, Judge: a.Judge})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	headers := &request.HeaderPolicy{}
	s := New(Options{Steering: func() bool { return false }, Stitcher: new(stitch.Stitcher), Playlists: a, Cache: c, Headers: headers, Parser: request.NewParser(headers, false), MayPrefetch: func() bool { return false },
		Peers: alone{}, Next: parts("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES\n#EXT-X-PART-INF:PART-TARGET=0.5\n" +
			"#EXT-X-MEDIA-SEQUENCE:19\n#EXTINF:2,\ns19.m4s\n#EXT-X-PART:DURATION=0.5,URI=\"s20.p0.m4s\"\n#EXT-X-PART:DURATION=0.5,URI=\"s20.p1.m4s\"\n")})
	target := func(query string) *request.Target {
		q := &request.Target{Class: cache.Playlist, Path: onePlaylist}
		if err := s.opts.Parser.Parse(q, &web.Request{Method: "GET", Path: onePlaylist}, query); err != nil {
			t.Fatal(err)
		}
		return q
	}
	found := s.Get(t.Context(), target(query))
	if found.Err != nil {
		t.Fatal(found.Err)
	}
	found.Object.Release()
	return s, target
}

// With hundreds of renditions, some lose their slot in the table of versions. The old playlist of such a rendition lists
// segments that are gone, like that of any other without viewers.
func TestARenditionWithoutViewersHasNoStandInAlsoIfItSharesItsSlot(t *testing.T) {
	s, target := stageWith(t, "")
	s.versions.slot(onePlaylist).Store(&renditionVersions{id: "/other/index.m3u8"})
	for _, watched := range []bool{false, true} {
		if watched {
			s.RecordRequest(target(""), time.Now())
		}
		o := s.StandIn(target(""))
		if o != nil {
			o.Release()
		}
		if (o != nil) != watched {
			t.Errorf("watched: %v, has a stand-in: %v", watched, o != nil)
		}
	}
}

// A version is recorded just before it is stored. Until then its key may lead to an older version
// in the cache, which must not be served for it; upstream need not send an ETag that tells them apart.
func TestLookupSkipsAnOlderVersionUnderTheSameKey(t *testing.T) {
	const query = "_HLS_msn=20&_HLS_part=1"
	s, target := stageWith(t, query)
	o, ok := s.Lookup(target("_HLS_msn=20&_HLS_part=0"))
	if !ok {
		t.Fatal("a newer version does not answer a request for the part before")
	}
	o.Release()
	s.versions.add(onePlaylist, 0, version{key: onePlaylist + request.KeySeparator + query, seen: time.Now(), expected: time.Now().Add(time.Second),
		reach: schedule.Reach{First: 19, Next: 20, Tail: 3}}, false)
	if o, ok := s.Lookup(target("_HLS_msn=20&_HLS_part=2")); ok {
		o.Release()
		t.Error("a version without the part was served for it")
	}
}

// parts is an origin with one playlist.
type parts string

func (p parts) Fetch(context.Context, *request.Request, *cache.Object) (request.Answer, error) {
	return request.Answer{Response: web.NewResponse(200, web.String(string(p)), "Cache-Control", "max-age=12"), Source: request.FromOrigin}, nil
}

// alone is a cluster of one edge.
type alone struct{}

func (alone) Owns(string) bool { return true }
func (alone) Newer(context.Context, *request.Request, bool, bool, func(*web.Response) bool) error {
	return nil
}
func (alone) Shown(context.Context, string, string, string, *web.Header) (*web.Response, error) {
	return nil, nil
}
