package census

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"weir/edge/cluster"
	"weir/edge/history"
	"weir/edge/internal/fanout"
)

// An edge that stops has left the cluster, so no other can pull its last pages. It sends them, in pieces.
const (
	heirs     = 2        // edges of each role that get them, and pass them on
	pieceSize = 40 << 10 // which fits into a request
	maxPieced = 16 << 20 // bytes of unfinished pages that an edge holds
)

// A piece is a part of a page's form.
type piece struct {
	Ref  history.Ref `json:"ref"`
	From int         `json:"from"`
	Last bool        `json:"last,omitempty"`
	Data []byte      `json:"data"`

	Sealed bool `json:"sealed,omitempty"` // Data is, on its way
}

// lasting returns some of the peers that are not autoscaled.
func (c *Census) lasting(peers []cluster.Peer) []cluster.Peer {
	peers = slices.DeleteFunc(slices.Clone(peers), func(p cluster.Peer) bool { return c.o.Autoscaled(p.Name()) })
	return peers[:min(len(peers), fanout.Direct)]
}

// handOver sends the pages that this process has lately written to the first edges that respond.
func (c *Census) handOver(ctx context.Context, peers []cluster.Peer) {
	own := slices.SortedFunc(maps.Values(c.chronicle.written), func(a, b history.Ref) int { return cmp.Compare(b.Start, a.Start) })
	if len(own) == 0 {
		return
	}
	var responded [keepsAll + 1]atomic.Int32
	each(c.lasting(peers), func(_ int, p cluster.Peer) {
		a, err := c.client.query(ctx, p, &request{Notice: &notice{}, Offer: own[:min(len(own), maxWant)]})
		if err == nil && a.Notice != nil && a.Notice.Role > ignores {
			place := responded[min(a.Notice.Role, keepsAll)].Add(1)
			if place <= heirs {
				err = c.push(ctx, p, a.Listed, a.sealed)
			}
		}
		if err != nil {
			c.o.Log.Debug("an edge did not take the history of viewers", "peer", p.Name(), "error", err)
		}
	})
}

// push sends pages, which it seals for an edge that has sealed its response.
func (c *Census) push(ctx context.Context, p cluster.Peer, refs []history.Ref, sealed bool) error {
	for _, r := range refs {
		pages, err := c.store.pages(ctx, []history.Ref{r})
		if err != nil {
			return err
		}
		page := cmp.Or(pages[0], new(history.Page))
		for from := 0; from < len(page.Form); from += pieceSize {
			to := min(from+pieceSize, len(page.Form))
			if _, err := c.client.query(ctx, p, &request{Piece: &piece{page.Ref, from, to == len(page.Form), page.Form[from:to], sealed}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// pieces are the beginnings of the pages that other edges are sending.
type pieces struct {
	mu    sync.Mutex // guards what follows
	forms map[history.Ref][]byte
	size  int
}

var errPiece = errors.New("a piece of a page has come without those before it")

// add returns the whole form once its last piece has come.
func (s *pieces) add(p *piece) (form []byte, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.forms == nil || s.size > maxPieced || len(s.forms) > maxPieced/pieceSize { // their senders have gone
		s.forms, s.size = make(map[history.Ref][]byte), 0
	}
	form = s.forms[p.Ref]
	delete(s.forms, p.Ref)
	s.size -= len(form)
	if p.From < 0 || p.From > len(form) {
		return nil, errPiece
	}
	form = append(form[:p.From], p.Data...)
	if p.Last {
		return form, nil
	}
	s.forms[p.Ref], s.size = form, s.size+len(form)
	return nil, nil
}

func (c *Census) takePiece(p *piece) error {
	form, err := c.pieces.add(p)
	if form == nil {
		return err
	}
	return c.accept(history.Page{Ref: p.Ref, Form: form})
}
