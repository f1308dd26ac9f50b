package streamlimit

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/edge/streams"
	"weir/internal/web"
)

// PlaysPath is where an edge tells others, on their peer listeners, what the devices of their customers play.
const PlaysPath = "/-/plays"

const (
	passOver  = 30 * time.Second // how long an edge that did not count is not asked: it is down, or of a version without plays
	maxJudges = 16               // edges that are tried for a customer, before this one counts what it sees
)

// judgeOf returns the edge that counts a customer's plays; nil: this one. All edges try the same ones in the same order.
func (l *Limiter) judgeOf(customer streams.ID, now time.Time) cluster.Peer {
	for try := range streams.ID(maxJudges) {
		peer, self := l.keeper(PlaysPath + "/" + strconv.FormatUint(uint64(customer+try), 16))
		if self || peer == nil {
			break
		}
		if now.After(l.passed[peer.Name()]) {
			return peer
		}
	}
	return nil
}

// reportPlays sends the notes that are due, and takes the verdicts.
func (l *Limiter) reportPlays(ctx context.Context) {
	now := time.Now()
	byJudge := map[cluster.Peer][]streams.Note{}
	for _, n := range l.Plays.DueOf(now, func(customer streams.ID) bool {
		return l.turns() <= 1 || l.hasTurn(l.judgeOf(customer, now))
	}) {
		peer := l.judgeOf(n.Customer, now)
		byJudge[peer] = append(byJudge[peer], n)
	}
	failed := make(chan string, len(byJudge))
	var reporting sync.WaitGroup
	for peer, notes := range byJudge {
		reporting.Go(func() {
			for some := range slices.Chunk(notes, streams.MaxNotes) {
				verdicts, err := l.verdicts(ctx, peer, some)
				if err != nil { // no viewer is refused because an edge did not count
					l.log.Debug("an edge did not count streams", "peer", peer.Name(), "error", err)
					failed <- peer.Name()
					return
				}
				l.ended.Add(float64(l.Plays.Judged(some, verdicts, time.Now())))
			}
		})
	}
	reporting.Wait()
	close(failed)
	for name, until := range l.passed {
		if now.After(until) {
			delete(l.passed, name)
		}
	}
	for name := range failed {
		l.passed[name] = now.Add(passOver)
	}
}

func (l *Limiter) verdicts(ctx context.Context, peer cluster.Peer, notes []streams.Note) ([]streams.Verdict, error) {
	if peer == nil {
		return l.judge.Count(notes, l.newest(), time.Now()), nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	text, _, err := web.Fetch(ctx, peer, ledger.Letter(PlaysPath, streams.AppendNotes(nil, notes, time.Now())), streams.MaxMessage)
	if err != nil {
		return nil, err
	}
	return streams.ParseVerdicts(text, len(notes))
}

// servePlays answers the notes of another edge.
func (l *Limiter) servePlays(body []byte, now time.Time) (*web.Response, error) {
	notes, err := streams.ParseNotes(body, now)
	if err != nil {
		return nil, &web.Error{Status: http.StatusBadRequest, Reason: "form", Err: err}
	}
	return web.NewResponse(http.StatusOK, web.Bytes(streams.AppendVerdicts(nil, l.judge.Count(notes, l.newest(), now))), "Cache-Control", "no-store"), nil
}
