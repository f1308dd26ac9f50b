package census

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/edge/history"
	"weir/internal/storage/disk"
	"weir/internal/transport/web"
)

// A tap is a peer whose traffic somebody reads.
type tap struct {
	cluster.Peer
	is12  bool // it, or the edge that calls it, is of release 1.2
	notes func(q *request, response []byte)
}

func (t *tap) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	body, err := ledger.ReadLetter(req, maxRequest)
	var q request
	if err == nil {
		err = json.Unmarshal(body, &q)
	}
	if err != nil {
		return nil, err
	}
	if t.is12 {
		q.Seal = ""
		body, _ = json.Marshal(&q)
		body = bytes.ReplaceAll(body, []byte(`"sealed":true`), []byte(`"unknown":true`))
	}
	text, _, err := web.Fetch(ctx, t.Peer, ledger.Letter(Path, body), maxResponse)
	if err != nil {
		return nil, err
	}
	t.notes(&q, text)
	return web.NewResponse(200, web.Bytes(text)), nil
}

// Whoever reads the network between edges gets no hash of a viewer, also while their secret is replaced. Beside an edge of
// release 1.2 the figures stay whole.
func TestHashesOfViewersTravelSealed(t *testing.T) {
	for _, is12 := range []bool{false, true} {
		inFleet(t, nil, func(f *fleet) {
			var responses, pieces [2]int // in the clear and sealed
			var hasLeft atomic.Bool      // e02, so that e01 cannot pull its last pages before it sends them
			notes := func(q *request, response []byte) {
				f.change(func() {
					responses[one(!bytes.HasPrefix(response, []byte("{")) && !bytes.Contains(response, []byte("news")))]++
					if q.Piece != nil {
						pieces[one(!bytes.Contains(q.Piece.Data, []byte("news")))]++
					}
				})
			}
			f.configure = func(o *Options) {
				peers, secrets := o.Peers, []string{"former", "new"}
				if o.Edge == "e02" {
					slices.Reverse(secrets)
				}
				o.ClusterSecrets = func() []string { return secrets }
				o.Peers = func() (all []cluster.Peer) {
					for _, p := range peers() {
						if p.Name() != "e02" || !hasLeft.Load() {
							all = append(all, &tap{p, is12, notes})
						}
					}
					return all
				}
			}
			f.start("e01")
			f.start("e02")
			f.watch(10, 80*time.Second, staying)
			hasLeft.Store(true)
			f.stop("e02")
			time.Sleep(2 * time.Minute)
			f.report(10, 10, 0)
			f.change(func() {
				if want := one(!is12); responses[want] == 0 || pieces[want] == 0 || responses[1-want]+pieces[1-want] > 0 {
					t.Errorf("beside 1.2: %v; in the clear and sealed are %v responses and %v pieces", is12, responses, pieces)
				}
			})
		})
	}
}

func one(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

func TestAnEdgeWithoutTheSecretOfARequestSendsNothing(t *testing.T) {
	c := New(Options{Edge: "e1", Own: noAudience{}, ClusterSecrets: func() []string { return []string{"own"} }})
	body := fmt.Appendf(nil, `{"seal": %q, "snapshot": true}`, newSealer("other").id)
	if _, err := c.Serve(t.Context(), ledger.Letter(Path, body)); err == nil {
		t.Error("it responds")
	}
}

// fileOf returns the path of a page on an edge's disk.
func (f *fleet) fileOf(edge string, r history.Ref) string {
	f.t.Helper()
	day, name, _ := strings.Cut(r.Name(), "/")
	day = dir + "/" + HistoryDir + "/" + day
	files, _ := f.disks[edge].FS().ReadDir(day)
	for _, file := range files {
		if strings.HasPrefix(file.Name, name+".") {
			return day + "/" + file.Name
		}
	}
	f.t.Fatalf("%s has no file of %s", edge, r.Name())
	return ""
}

// An edge encrypts the files of release 1.2 when it starts, and says so if it has lost the key.
func TestAnEdgeEncryptsItsFormerHistory(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		f.stop("e01")
		p, fsys := crowd(history.Ref{Level: history.Minute, Start: minuteOf(time.Now()), ID: 1, Version: 1}), f.disks["e01"].FS()
		if err := fsys.MkdirAll(dir + "/" + HistoryDir + "/2000-01-01"); err != nil {
			t.Fatal(err)
		}
		if err := disk.Replace(fsys, dir+"/"+HistoryDir+"/"+p.Name()+".page", p.Form); err != nil {
			t.Fatal(err)
		}
		f.start("e01")
		if viewers, _, _ := f.read("e01", allTime()).Viewers.Count(); viewers != 16_000 || !strings.HasSuffix(f.fileOf("e01", p.Ref), ".enc") {
			t.Errorf("%d viewers in %s", viewers, f.fileOf("e01", p.Ref))
		}
		f.historyWarns("e01", "")
		f.stop("e01")
		f.configure = func(o *Options) { o.KeysDir = "/lost" }
		f.start("e01")
		f.historyWarns("e01", "with a key that this edge lacks")
	})
}
