package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/internal/operations/journal"
)

// PeerHistoryPath is where an edge serves its own links and changes to other edges, on its peer listener.
const PeerHistoryPath = "/-/history"

// Limits of the lists of links and changes.
const (
	usualRows      = 100
	maxRows        = 100_000 // offset and limit together
	sharedRows     = 1000    // that all other edges together send at first, unless the selection needs more
	fewestRows     = 4       // that each sends at first
	historyTimeout = 4 * time.Second
	maxHistoryText = 64 << 20
)

// A selection is the part of a list that a request asks for, by paging and by the values of fields.
type selection struct {
	paging
	url.Values
}

// selectionOf reads q, offset and limit of a request, which may also have these other parameters.
func selectionOf(r *http.Request, others ...string) (s selection, err error) {
	if s.Values, err = strictQuery(r, append([]string{"q", "offset", "limit"}, others...)...); err != nil {
		return s, err
	}
	s.paging, err = pagingOf(r)
	if !s.Has("limit") {
		s.limit = usualRows
	}
	s.offset = min(s.offset, maxRows)
	s.limit = min(s.limit, maxRows-s.offset)
	return s, err
}

// finds reports whether each word of q is in one of the texts.
func (s selection) finds(texts ...string) bool {
	return len(s.words) == 0 || s.matches(strings.ToLower(strings.Join(texts, "\n")))
}

// fromTop returns the query for all rows up to the selection's last, which each node has to send.
func (s selection) fromTop() url.Values {
	q := url.Values{"limit": {strconv.Itoa(s.offset + s.limit)}}
	for name, values := range s.Values {
		if name != "offset" && name != "limit" {
			q[name] = values
		}
	}
	return q
}

// rows are the newest entries of a list that match a selection.
type rows[T any] struct {
	Rows    []T      `json:"rows"`
	Total   int      `json:"total"`
	Missing []string `json:"missing,omitempty"`
}

// rowsOf returns the rows of one journal.
func rowsOf[T any](j *journal.Journal[T], s selection, node string, match func(selection, *T) bool) (out rows[T]) {
	all, err := j.Newest()
	if err != nil {
		out.Missing = []string{fmt.Sprintf("%s: %v", node, err)}
	}
	for v := range all {
		if !match(s, v) {
			continue
		}
		out.Total++
		if out.Total <= s.offset+s.limit {
			out.Rows = append(out.Rows, *v)
		}
	}
	return out
}

// peerRows returns those rows of a list at the other edges that the selection may need. In a large cluster each edge
// first sends a few, and only those whose rows reach into the selection are asked for more.
func peerRows[T any](ctx context.Context, peers []cluster.Peer, list string, s selection, timeOf func(*T) time.Time) []rows[T] {
	needed := s.offset + s.limit
	few := min(max(max(sharedRows, 3*needed)/max(len(peers), 1), fewestRows), needed)
	each := make([]rows[T], len(peers))
	var calls sync.WaitGroup
	for i, p := range peers {
		calls.Go(func() { each[i] = fetchRows[T](ctx, p, list, s, few) })
	}
	calls.Wait()
	if few == needed {
		return each
	}
	last := timeOfRow(needed, each, timeOf)
	for i, p := range peers {
		sent := each[i].Rows
		if len(sent) > 0 && len(sent) < each[i].Total && !timeOf(&sent[len(sent)-1]).Before(last) {
			calls.Go(func() { each[i] = fetchRows[T](ctx, p, list, s, needed) })
		}
	}
	calls.Wait()
	return each
}

// timeOfRow returns the time of the nth newest row, from 1, or zero if there are fewer. Rows of one time count once, since
// they may be copies.
func timeOfRow[T any](n int, each []rows[T], timeOf func(*T) time.Time) time.Time {
	var times []time.Time
	for _, one := range each {
		for i := range one.Rows {
			times = append(times, timeOf(&one.Rows[i]))
		}
	}
	slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	times = slices.CompactFunc(times, time.Time.Equal)
	if len(times) < n {
		return time.Time{}
	}
	return times[n-1]
}

// fetchRows requests the newest rows of a list that match a selection from another edge.
func fetchRows[T any](ctx context.Context, p cluster.Peer, list string, s selection, limit int) (theirs rows[T]) {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	q := s.fromTop()
	q.Set("list", list)
	q.Set("limit", strconv.Itoa(limit))
	text, _, err := web.Fetch(ctx, p, &web.Request{Method: http.MethodGet, Path: PeerHistoryPath, Query: q.Encode()}, maxHistoryText)
	if err = cmp.Or(err, json.Unmarshal(text, &theirs)); err != nil {
		return rows[T]{Missing: []string{fmt.Sprintf("%s: %v", p.Name(), err)}}
	}
	return theirs
}

// merged calls all sources at once, and returns the selected part of their rows.
func merged[T any](s selection, timeOf func(*T) time.Time, sources []func() rows[T]) rows[T] {
	return selected(s, timeOf, collect(sources))
}

// collect calls all sources at once.
func collect[T any](sources []func() rows[T]) []rows[T] {
	each := make([]rows[T], len(sources))
	var calls sync.WaitGroup
	for i, source := range sources {
		calls.Go(func() { each[i] = source() })
	}
	calls.Wait()
	return each
}

// joinRows returns the rows of several nodes, one after the other.
func joinRows[T any](each []rows[T]) rows[T] {
	out := rows[T]{Rows: []T{}}
	for _, one := range each {
		out = rows[T]{append(out.Rows, one.Rows...), out.Total + one.Total, append(out.Missing, one.Missing...)}
	}
	return out
}

// selected returns the selected part of the rows of all nodes.
func selected[T any](s selection, timeOf func(*T) time.Time, each []rows[T]) rows[T] {
	out := joinRows(each)
	slices.SortStableFunc(out.Rows, func(a, b T) int { return timeOf(&b).Compare(timeOf(&a)) })
	out.Rows = out.Rows[min(s.offset, len(out.Rows)):min(s.offset+s.limit, len(out.Rows))]
	return out
}

// PeerHistory returns what answers another edge at [PeerHistoryPath]. The caller verifies that the request comes from a member.
func PeerHistory(node string, changes *Changes, links *Links) web.Handler {
	return web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		s, err := selectionOf(&http.Request{URL: &url.URL{RawQuery: req.Query}}, "list", "id", "channel", "video", "subject")
		if err != nil {
			return nil, err
		}
		var own any
		switch s.Get("list") {
		case "changes":
			own = rowsOf(changes, s, node, matchesChange)
		case "links":
			own = rowsOf(links, s, node, matchesLink)
		default:
			return nil, api.BadRequest("list: must be changes or links")
		}
		text, err := json.Marshal(own)
		if err != nil {
			return nil, err
		}
		return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
	})
}
