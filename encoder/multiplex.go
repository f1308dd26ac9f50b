package encoder

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/internal/datagram"
)

// readMultiplex reads the input's programme of a transport stream by UDP, RTP or SRT.
func (r *reading) readMultiplex(ctx context.Context) error {
	f := r.feed
	in, err := r.in.Pinned(ctx)
	if err != nil {
		return err
	}
	receive := func(ctx context.Context, write func([]byte, time.Time), count func(lost, late int64)) error {
		return f.receive(ctx, &in, write, count)
	}
	err = r.readTransport(ctx, true, func(to *receiver) error { return f.multiplexes.receive(ctx, f.in.Multiplex(), receive, to) })
	if errors.Is(err, datagram.ErrNotTS) {
		r.in = f.in.WithInterfaceAddress()
		return r.readUnknown(ctx, nil)
	}
	return err
}

// receive passes on the input's bytes until ctx is done or that fails. FFmpeg's libsrt is the transport of SRT.
func (f *feed) receive(ctx context.Context, in *input.Input, write func([]byte, time.Time), count func(lost, late int64)) error {
	if in.Kind != input.SRT {
		return datagram.Receive(ctx, in.URL(), &f.multiplexes.overflows, write, count)
	}
	proc, opening, err := f.launcher.startReader(ctx, in, ffmpeg.Options{Args: in.Relay()})
	if err != nil {
		return err
	}
	defer opening.Close()
	defer context.AfterFunc(ctx, proc.Kill)()
	err = (&receiver{write: write}).copyFrom(ctx, proc.Out)
	if failure := proc.Wait(); ctx.Err() == nil {
		err = errors.Join(f.tools.Explain(failure), err)
	}
	return err
}

// multiplexes receives each transport stream once, however many of its programmes are read. Its zero value is ready.
type multiplexes struct {
	overflows atomic.Int64 // datagrams that the kernel has dropped at their sockets

	mu   sync.Mutex
	open map[string]*multiplex
}

// A multiplex is one reception.
type multiplex struct {
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // set before ended is closed

	mu        sync.Mutex // held while the receivers are called
	receivers []*receiver
}

// A receiveFunc passes on the bytes of a source, and the datagrams that it lost, until ctx is done or that fails.
type receiveFunc func(ctx context.Context, write func([]byte, time.Time), count func(lost, late int64)) error

// receive passes a multiplex to a receiver until ctx is done or the reception ends. The first receiver starts that, and
// the last one stops it.
func (all *multiplexes) receive(ctx context.Context, key string, open receiveFunc, to *receiver) error {
	m := all.join(key, open, to)
	defer all.leave(key, m, to)
	select {
	case <-m.ended:
		return m.err
	case <-ctx.Done():
		return nil
	}
}

func (all *multiplexes) join(key string, open receiveFunc, to *receiver) *multiplex {
	all.mu.Lock()
	defer all.mu.Unlock()
	before := all.open[key]
	if before != nil && before.add(to) {
		return before
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &multiplex{cancel: cancel, ended: make(chan struct{}), receivers: []*receiver{to}}
	if all.open == nil {
		all.open = map[string]*multiplex{}
	}
	all.open[key] = m
	go func() {
		defer close(m.ended)
		defer recoverTo(&m.err)
		if before != nil {
			<-before.ended // it has the port
		}
		m.err = open(ctx, m.write, m.count)
	}()
	return m
}

func (all *multiplexes) leave(key string, m *multiplex, to *receiver) {
	m.mu.Lock()
	m.receivers = slices.DeleteFunc(m.receivers, func(o *receiver) bool { return o == to })
	last := len(m.receivers) == 0
	m.mu.Unlock()
	if !last {
		return
	}
	m.cancel()
	<-m.ended
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.open[key] == m {
		delete(all.open, key)
	}
}

// add adds a receiver, unless the reception is ending.
func (m *multiplex) add(to *receiver) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	select {
	case <-m.ended:
		return false
	default:
	}
	if len(m.receivers) == 0 {
		return false
	}
	m.receivers = append(m.receivers, to)
	return true
}

func (m *multiplex) write(p []byte, arrived time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.receivers {
		r.write(p, arrived)
	}
}

func (m *multiplex) count(lost, late int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.receivers {
		r.health.AddDatagrams(lost, late)
	}
}
