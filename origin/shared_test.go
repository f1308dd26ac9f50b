package origin

import (
	"io"
	"testing"

	"weir/internal/transport/web"
)

// sharedUpload is a body as the encoder of the same process sends it.
type sharedUpload struct {
	io.Reader // nil, so that a copy panics
	rest      []byte
}

func (u *sharedUpload) ReadShared() ([]byte, error) {
	p := u.rest
	u.rest = nil
	if p == nil {
		return nil, io.EOF
	}
	return p, nil
}

func TestViewersGetTheVeryBytesOfTheEncoder(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		encoder := r.chunker("v", "lo")
		encoder.init()
		segment := encoder.unit()
		if _, err := r.send("PUT", "/ingest/c/"+encoder.path(0), &sharedUpload{rest: segment}); err != nil {
			r.Fatal(err)
		}
		r.put("v.m3u8", list(0, "map="+encoder.mapPath(), encoder.path(0), "END"))
		req := &web.Request{Method: "GET", Path: "/live/c/v/" + r.snap("v").Log[0].Name}
		resp, err := r.o.Viewers().Serve(r.Context(), req)
		if err != nil {
			r.Fatal(err)
		}
		defer resp.Close()
		pieces := web.Share(resp.Body).Pieces
		if len(pieces[0]) != len(segment) || &pieces[0][0] != &segment[0] {
			r.Errorf("the origin has a copy of the segment, in %d pieces", len(pieces))
		}
	})
}
