package scale

import (
	"context"
	"math"
	"slices"
	"sort"
	"sync/atomic"
	"time"
)

// Seconds of a core, which the model assumes. The named pages of docs/internals/performance say how to measure the
// same steps. A slow machine takes up to twice as long. make scale-check compares their sum with real processes.
const (
	cpuPerByte        = 3.75e-9 // README.md: a hundred slow viewers over TLS
	cpuPerRequest     = 19.1e-6 // README.md: a hit of 2 KiB over HTTP/2
	cpuPerHandshake   = 868e-6  // connections.md: a full handshake and a new token in a reconnect storm
	cpuPerPeerRequest = 220e-6  // edges.md: a segment from its owner
	cpuPerIngestByte  = 5e-9    // README.md: ingest at the origin
)

// The same for the steps of a subscriber's arrival. They were measured with 500 channels, a week of EPG and 100 titles in
// each history, on two busy cores, and may be twice too high.
const (
	cpuPerLogin = 0.6e-3 // each request of an IPTV app has one
	cpuPerHome  = 1e-3
	cpuPerEPG   = 15e-3
	cpuPerRow   = 1.4e-3 / 5 // at an origin, where an arrival reads four rows of profiles and writes one

	// With its personal rows, Home may cost 1.5 times as much.
	cpuPerPersonalRows = cpuPerHome / 2

	// Each byte of a shard of last playbacks, and each playback that an origin takes in. They are by a CPU profile of
	// BenchmarkLastPlaybacks of origin/profiles, and by BenchmarkIdle of origin/subscribers.
	cpuPerReadByte, cpuPerRewrittenByte, cpuPerLastPlayback = 55e-9, 55e-9, 5e-6

	// A second of an edge without viewers, by clusters.md. The model does not charge it, and only the history is compared with it.
	cpuOfIdleEdge = 0.006

	// Every ten seconds the app posts a report. Every thirty it reads what is on, which is taken to cost as much as Home.
	cpuPerWatching = cpuPerRequest + cpuPerHome/3

	// An edge makes a list once for each mix of packages, and the pieces of the EPG once for all.
	firstListCPU, firstEPGCPU = 10 * time.Millisecond, 1400 * time.Millisecond
)

// cpuInterval is how often a machine measures the use of its processor.
const cpuInterval = 250 * time.Millisecond

const (
	payload     = 1448.0 / 1538 // the share of an Ethernet frame that is TCP's payload
	firstFlight = 10 * 1460     // how many bytes a new connection sends at once (RFC 6928)
)

// A machine is the processor and the outgoing link of an edge or an origin. Requests use the processor first. The
// transfers share evenly what the rest of it and the link can send, and none is faster than its viewer's line. EPGs get only what is left then,
// and are no load, since weir slows them to that.
type machine struct {
	w    *world
	name string
	zone int
	ctx  context.Context // is done when the machine is lost
	halt context.CancelFunc
	gone bool

	viewers, nodes lane    // transfers to viewers, and to other machines
	spare          lane    // EPGs
	work           float64 // seconds of a core that requests wait for
	busy           float64 // seconds of a core that were used since the last sample
	recent         float64 // the same since the last measurement of cpuShare
	waiting        int     // viewers who wait for weir's response
	use            Use

	// What weir's goroutines read.
	sent     atomic.Int64  // bytes, without those of EPGs
	requests atomic.Int64  // in progress
	nodeRate atomic.Int64  // bytes/s that one more transfer to another machine would get
	cpuShare atomic.Uint64 // the used share of the processor, as the bits of a float
}

func (w *world) newMachine(name string, zone int) *machine {
	m := &machine{w: w, name: name, zone: zone}
	m.ctx, m.halt = context.WithCancel(w.ctx)
	w.machines = append(w.machines, m)
	return m
}

func (m *machine) lost() bool { return m.gone }

// stop loses the machine, and with it all transfers.
func (m *machine) stop() {
	m.gone = true
	m.halt()
	cut := slices.Concat(m.viewers.transfers, m.spare.transfers)
	m.viewers, m.nodes = lane{}, lane{}
	m.spare = lane{}
	for _, t := range cut {
		t.done()
	}
}

// charge adds work for the processor, and returns how long it waits for the work before it.
func (m *machine) charge(seconds float64) time.Duration {
	wait := time.Duration(m.work / float64(m.w.Cores) * float64(time.Second))
	m.work += seconds
	return wait
}

// occupy keeps one core busy for a time.
func (m *machine) occupy(d time.Duration) {
	now := min(d, 10*tick)
	m.charge(now.Seconds())
	if d > now {
		m.w.after(now, func() { m.occupy(d - now) })
	}
}

func (m *machine) step() {
	if m.gone {
		return
	}
	budget := float64(m.w.Cores) * tick.Seconds()
	worked := min(m.work, budget)
	m.work -= worked
	room := min(m.w.Link/8*payload*tick.Seconds(), (budget-worked)/cpuPerByte)
	line := m.w.Line / 8 * payload * tick.Seconds()
	each := min(room/max(1, m.viewers.weight+m.nodes.weight), line)
	rest := room - each*m.viewers.weight
	m.nodeRate.Store(int64(max(each, rest/(m.nodes.weight+1)) / tick.Seconds()))
	sent := m.nodes.advance(rest/max(1, m.nodes.weight)) + m.viewers.advance(each)
	slowed := m.spare.advance(min(max(0, room-sent)/max(1, m.spare.weight), line))
	used := worked + (sent+slowed)*cpuPerByte
	m.busy += used
	m.use.CPU, m.use.Alive = m.use.CPU+used, m.use.Alive+tick
	m.recent += used
	if m.w.now%cpuInterval == 0 {
		m.cpuShare.Store(math.Float64bits(m.recent / cpuInterval.Seconds() / float64(m.w.Cores)))
		m.recent = 0
	}
	m.sent.Add(int64(sent))
	m.requests.Store(int64(m.viewers.weight+m.nodes.weight+m.spare.weight) + int64(m.waiting))
}

// A lane is transfers that all have the same speed.
type lane struct {
	progress  float64    // how many bytes a transfer would have sent that was there from the start
	weight    float64    // how many real transfers they stand for
	transfers []transfer // ordered by end
}

type transfer struct {
	end, weight float64  // end is the lane's progress at which it is complete
	of          *request // nil between machines, and for endless MPEG-TS
	done        func()
}

// add starts a transfer, and returns its end.
func (l *lane) add(bytes, weight float64, of *request, done func()) float64 {
	t := transfer{l.progress + bytes, weight, of, done}
	at := len(l.transfers)
	if at > 0 && l.transfers[at-1].end > t.end {
		at = sort.Search(at, func(i int) bool { return l.transfers[i].end > t.end })
	}
	l.transfers = slices.Insert(l.transfers, at, t)
	l.weight += weight
	return t.end
}

// remove drops the transfer of a request before its end.
func (l *lane) remove(end float64, of *request) {
	at := sort.Search(len(l.transfers), func(i int) bool { return l.transfers[i].end >= end })
	for l.transfers[at].of != of {
		at++
	}
	l.weight -= l.transfers[at].weight
	l.transfers = slices.Delete(l.transfers, at, at+1)
}

// advance sends up to so many bytes of each transfer, and returns how many that were in all.
func (l *lane) advance(bytes float64) (sent float64) {
	if len(l.transfers) == 0 {
		return 0
	}
	l.progress += bytes
	sent = bytes * l.weight
	for len(l.transfers) > 0 && l.transfers[0].end <= l.progress {
		t := l.transfers[0]
		l.transfers[0], l.transfers = transfer{}, l.transfers[1:]
		l.weight -= t.weight
		sent -= (l.progress - t.end) * t.weight
		t.done()
	}
	return sent
}
