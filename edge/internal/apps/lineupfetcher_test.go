package apps

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// A piecesOrigin serves a lineup with a piece for each title, and notes what is requested.
type piecesOrigin struct {
	documents map[string]string
	requested []string
	cached    map[string]time.Time // when a cache has received some of the documents
}

func (o *piecesOrigin) publish(titles ...string) {
	o.documents = map[string]string{}
	var hashes []string
	for i, title := range titles {
		p := &lineup.Piece{Channels: []*lineup.Entry{{Dir: fmt.Sprintf("/live/c%d/", i), ID: i + 1, Title: title}}, Videos: []*lineup.Entry{}}
		hashes = append(hashes, p.Seal(nil).Hash)
		o.documents[lineup.PiecePath(p.Hash)] = string(p.Text())
		o.documents[lineup.AllPath] += string(p.Text())
	}
	text, _ := json.Marshal(hashes)
	o.documents[lineup.HashesPath] = string(text)
}

func (o *piecesOrigin) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	name := strings.TrimSuffix(strings.TrimPrefix(req.Path, lineup.PiecesDir), ".json")
	if lineup.IsHash(name) {
		name = "piece"
	}
	o.requested = append(o.requested, name)
	text, ok := o.documents[req.Path]
	if !ok {
		return web.Text(http.StatusNotFound, ""), nil
	}
	age := time.Since(cmp.Or(o.cached[req.Path], time.Now())) / time.Second
	return web.NewResponse(http.StatusOK, web.String(text), "Weir-Catalog", "1", "ETag", lineup.Digest(text), "Age", digits(int(age))), nil
}

func TestAnEdgeFetchesOnlyThePiecesThatItLacks(t *testing.T) { synctest.Test(t, followPieces) }

func followPieces(t *testing.T) {
	r, origin, file := newRig(t), &piecesOrigin{}, filepath.Join(t.TempDir(), "lineup.json.gz")
	r.origin = origin
	start := func() *Follower { return NewFollower(r, file, slog.New(slog.DiscardHandler)) }
	follower := start()
	f := func(wantTitles, wantRequests string) {
		t.Helper()
		origin.requested = nil
		time.Sleep(checkEvery)
		if err := follower.refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		titles := ""
		for _, e := range follower.Load().Channels {
			titles += follower.Load().ByID(e.ID).Title
		}
		if got := strings.Join(origin.requested, " "); titles != wantTitles || got != wantRequests {
			t.Errorf("got %s by %q, want %s by %q", titles, got, wantTitles, wantRequests)
		}
	}
	origin.publish("a", "b", "c")
	f("abc", "hashes all")
	f("abc", "hashes")
	first := follower.Load()
	origin.publish("a", "x")
	f("ax", "hashes piece")
	if l := follower.Load(); l.Channels[0] != first.Channels[0] || l.Find("/live/c2/") != nil || first.Channels[1].Title != "b" {
		t.Error("the new lineup does not share what stays, has what is gone, or has changed the former one")
	}

	saved := follower.Load()
	follower = start()
	if l := follower.Load(); !reflect.DeepEqual(l.Pieces, saved.Pieces) || l.Version != saved.Version {
		t.Error("the saved lineup is another")
	}
	f("ax", "hashes")

	// The cache has the hashes of a version whose pieces are gone. Then that version comes back.
	origin.publish("a", "y")
	between := origin.documents
	origin.publish("a", "z")
	origin.documents[lineup.HashesPath] = between[lineup.HashesPath]
	origin.cached = map[string]time.Time{lineup.HashesPath: time.Now()}
	f("az", "hashes piece all")
	origin.documents = between
	f("az", "hashes")
	origin.cached = nil
	f("ay", "hashes piece")

	// The origin has failed, and the cache has a whole lineup of last week.
	origin.publish("o", "l", "d")
	origin.documents = map[string]string{lineup.AllPath: origin.documents[lineup.AllPath], lineup.HashesPath: `["` + lineup.Digest("gone") + `"]`}
	origin.cached = map[string]time.Time{lineup.AllPath: time.Now().AddDate(0, 0, -7)}
	f("ay", "hashes piece all")
	origin.cached = nil

	origin.publish(strings.Split(strings.Repeat("m", maxNewPieces+1), "")...)
	f(strings.Repeat("m", maxNewPieces+1), "hashes all")

	if err := os.WriteFile(file, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	follower = start()
	origin.publish("a")
	f("a", "hashes all")
}
