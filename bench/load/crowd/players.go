package crowd

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/base/backoff"
)

// PlayersOptions configures [Players]. Count is the number of players, For how long parts are timed.
type PlayersOptions struct {
	Options
	Part     time.Duration
	PartSize int  // bytes
	Yield    bool // the players are suspended for the first fifth of each part, and leave the processors to the servers
}

// A PlayersReport says how soon parts reached all players.
type PlayersReport struct {
	Players  int `json:"players"`
	Servers  int `json:"servers"` // processes
	Clients  int `json:"clients"` // likewise
	PartSize int `json:"part_bytes"`

	Parts   int    `json:"parts"`   // published while time was taken
	Missed  int    `json:"missed"`  // times that a player did not get one of them
	Arrived Spread `json:"arrived"` // over parts: from publication until the last player's socket had all of it
	Read    Spread `json:"read"`    // likewise, until that player had read it
	Errors  int64  `json:"errors"`  // players that gave up
	Why     string `json:"why,omitempty"`
	Load    Load   `json:"load"`
}

// Good reports whether every player got every part.
func (r *PlayersReport) Good() bool { return r.Parts > 0 && r.Missed == 0 && r.Errors == 0 }

// String returns the report as text.
func (r *PlayersReport) String() string {
	var t table
	t.row("players", "%d over HTTP/2, at %d server processes, from %d client processes", r.Players, r.Servers, r.Clients)
	t.row("parts", "%d of %d bytes in %s; %d times a player missed one, %d errors", r.Parts, r.PartSize, r.Load.Over.Round(100*time.Millisecond), r.Missed, r.Errors)
	t.row("arrived", "%s from publication until the last player's socket has all of a part", r.Arrived)
	t.row("read", "%s until the last player has read it", r.Read)
	t.load(r.Load, r.Players*r.Parts, "player and part")
	t.why(r.Why)
	return t.String()
}

// Players measures how soon the parts of a low-latency channel reach all its players, and ends early when
// ctx is done.
func Players(ctx context.Context, o PlayersOptions) (*PlayersReport, error) {
	o.Protocol = HTTP2
	return measure(ctx, o.Options, busyMemory+3*int64(o.PartSize), func(r *runner) (*PlayersReport, error) {
		origin, ingest, err := r.startOrigin(ctx)
		if err != nil {
			return nil, err
		}
		var encoder sync.WaitGroup
		defer encoder.Wait()
		ctx, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		var sent sharedResult
		var yielding atomic.Pointer[clients]
		encoder.Go(func() {
			stop(encode(ctx, ingest, o.Part, o.PartSize, func(at int64) {
				sent.update(func(a *result) { a.addPart(at, part{}) })
				if players := yielding.Load(); players != nil {
					players.suspend(o.Part / 5) // they must have asked again before the last part of a segment, which is short
				}
			}))
		})
		if err := r.startEdges(origin, livePath); err != nil {
			return nil, err
		}
		r.Progress("waiting for the channel's first segments")
		if err := r.warm(ctx); err != nil {
			return nil, err
		}
		return r.play(ctx, o, &sent, &yielding)
	})
}

// play times the parts. Those that the encoder has noted in sent count even if no player gets them. The
// encoder suspends the players that it finds in yielding with each part.
func (r *runner) play(ctx context.Context, o PlayersOptions, sent *sharedResult, yielding *atomic.Pointer[clients]) (*PlayersReport, error) {
	players, err := r.startClients(r.Count, true)
	if err != nil {
		return nil, err
	}
	if _, err := r.open(players, sayOpen, r.Count); err != nil {
		return nil, err
	}
	if o.Yield {
		yielding.Store(&players)
	}
	if _, err := players.tell(sayPlay, nil); err != nil {
		return nil, err
	}
	r.Progress(fmt.Sprintf("%d players play for %s", r.Count, r.For))
	// All ask for their first playlist at once, which is not what is measured.
	backoff.Sleep(ctx, 2*o.Part+time.Duration(r.Count)*300*time.Microsecond)
	rep := &PlayersReport{Players: r.Count, Servers: len(r.servers), Clients: len(players), PartSize: o.PartSize}
	begin := time.Now()
	if rep.Load, err = r.load(players, func() error { backoff.Sleep(ctx, r.For); return nil }); err != nil {
		return nil, err
	}
	all, err := players.tell(sayStop, nil)
	rep.Errors, rep.Why = all.Errors, all.Error
	sent.update(func(a *result) { rep.count(sum([]result{*a, all}).Parts, begin) })
	return rep, err
}

// suspend stops the processes for d. Their sockets receive meanwhile, and note when. A signal fails only if its
// process has ended, which the next command reports.
func (cs clients) suspend(d time.Duration) {
	for _, p := range cs {
		_ = p.cmd.Process.Signal(syscall.SIGSTOP)
		time.AfterFunc(d, func() { _ = p.cmd.Process.Signal(syscall.SIGCONT) })
	}
}

// count fills in the parts that were published in the time of the report's load, which began at begin.
func (r *PlayersReport) count(parts map[int64]part, begin time.Time) {
	var arrived, read times
	for published, p := range parts {
		if at := time.Unix(0, published).Sub(begin); at >= 0 && at < r.Load.Over {
			r.Parts++
			r.Missed += r.Players - p.Players
			if p.Players > 0 {
				arrived.add(p.Arrived)
				read.add(p.Read)
			}
		}
	}
	r.Arrived, r.Read = arrived.spread(), read.spread()
}
