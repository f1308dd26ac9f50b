package node

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/transport/fdstore"
	"weir/internal/transport/wire"
)

// The names of items in the store. Releases read each other's.
const (
	streamItem       = "stream"        // a connection, with a wire.Suspended
	endedStreamsItem = "ended streams" // a number
)

const (
	// suspendWithin is for how long streams may delay a restart. None waits for its viewer, so only a starved node needs it.
	suspendWithin = 300 * time.Millisecond
	// takeStreamsWithin is for how long inherited streams wait for a listener, which the config may no longer have.
	takeStreamsWithin = 15 * time.Second
	// maxKeptStreams leaves room in the store for the listeners.
	maxKeptStreams = 50_000
)

// inheritStreams takes the streams of endless MPEG-TS that the process before has suspended. The viewers' listener
// continues them.
func (n *Node) inheritStreams(counts streamCounts) {
	for _, item := range n.restart.store.Take(endedStreamsItem) {
		var ended uint32
		if err := json.Unmarshal(item.State, &ended); err != nil {
			n.core.Log.Warn("cannot read how many streams the restart has ended", "error", err)
		}
		counts.ended.Add(float64(ended))
		n.inheritedStreams.ended += int(ended)
	}
	var quiet faultlog.Log
	resumed := func(err error) {
		if err == nil {
			counts.continued.Inc()
			return
		}
		counts.refused.Inc()
		quiet.Any("stream").Warn(n.core.Log, "a stream of MPEG-TS cannot go on after the restart", "error", err)
	}
	var inherited []wire.Suspended
	for _, item := range n.restart.store.Take(streamItem) {
		s := wire.Suspended{Socket: item.File}
		if err := json.Unmarshal(item.State, &s); err != nil || s.Position == "" || s.Owed < 0 {
			fdstore.CloseFiles([]fdstore.Item{item})
			resumed(errUnreadableStream) // err may quote a token
			continue
		}
		inherited = append(inherited, s)
	}
	n.inheritedStreams.kept = len(inherited)
	n.core.TSStreams = wire.NewStreams(inherited, resumed)
	if len(inherited) > 0 {
		n.core.Life.Background("inherited streams", func(ctx context.Context) error {
			backoff.Sleep(ctx, takeStreamsWithin)
			n.core.TSStreams.Close()
			return nil
		})
	}
}

// InheritedStreams returns how many streams of endless MPEG-TS the process before has left to this one, and how many it has ended.
func (n *Node) InheritedStreams() (kept, ended int) {
	return n.inheritedStreams.kept, n.inheritedStreams.ended
}

var errUnreadableStream = errors.New("this release cannot read its state")

// keepStreams leaves the streams of endless MPEG-TS to the next process, as far as they have no TLS.
func (n *Node) keepStreams() {
	running := n.core.State.Endless.Running()
	if running == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), suspendWithin)
	defer cancel()
	suspended := n.core.TSStreams.Suspend(ctx)
	kept := min(len(suspended), maxKeptStreams)
	err := n.putStreams(suspended[:kept], max(running-kept, 0))
	for _, s := range suspended {
		_ = s.Socket.Close()
	}
	switch {
	case err != nil:
		n.core.Log.Error("the restart ends streams of MPEG-TS", "ended", running, "error", err)
	case running > kept:
		n.core.Log.Warn("the restart keeps only some streams of MPEG-TS: those over HTTPS cannot go on", "streams", kept, "ended", running-kept)
	default:
		n.core.Log.Info("the streams of MPEG-TS go on after the restart", "streams", kept)
	}
}

func (n *Node) putStreams(suspended []wire.Suspended, ended int) error {
	items := []fdstore.Item{{Name: endedStreamsItem, State: strconv.AppendInt(nil, int64(ended), 10)}}
	for _, s := range suspended {
		state, err := json.Marshal(s)
		if err != nil {
			return err
		}
		items = append(items, fdstore.Item{Name: streamItem, File: s.Socket, State: state})
	}
	return n.restart.store.Put(items...)
}
