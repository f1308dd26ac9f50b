package mpegts

import (
	"sync/atomic"
	"time"
)

// Health collects the measurements of an input over all its connections. One Demuxer at a time writes it, and any
// goroutine may read it.
type Health struct {
	bitRate, jitter, measured                atomic.Int64
	syncLosses, transportErrors, tableErrors atomic.Int64
	continuityErrors, lost, scrambled        atomic.Int64
	missingPAT, missingPMT, missingPID       atomic.Int64
	lostDatagrams, lateDatagrams, packets    atomic.Int64
}

// A Report is the health of a programme. The numbers in brackets are those of ETSI TR 101 290 5.2.
type Report struct {
	BitRate int64 // of its tables and streams that weir reads, in the last seconds
	// PCRJitter is how far the arrival of the clock references has varied lately, from peak to peak; 0: not measured.
	PCRJitter time.Duration

	Packets          int64 // of 188 bytes
	SyncLosses       int64 // (1.1 and 1.2)
	MissingPAT       int64 // intervals without the association table (1.3)
	ContinuityErrors int64 // (1.4)
	MissingPMT       int64 // intervals without the programme's map (1.5)
	MissingPID       int64 // times that a video or audio stream was absent for 5 s (1.6)
	TransportErrors  int64 // packets that a demodulator marked as damaged (2.1)
	TableErrors      int64 // tables with a wrong CRC (2.2)
	LostPackets      int64 // at least, by the continuity counters
	Scrambled        int64 // packets

	// The transport counts these, where it can: RTP and SRT number their datagrams.
	LostDatagrams, LateDatagrams int64
}

// AddDatagrams counts datagrams that the transport has lost, or that came too late to be used.
func (h *Health) AddDatagrams(lost, late int64) {
	h.lostDatagrams.Add(lost)
	h.lateDatagrams.Add(late)
}

// Report returns the measurements so far.
func (h *Health) Report() Report {
	r := Report{Packets: h.packets.Load(), SyncLosses: h.syncLosses.Load(), MissingPAT: h.missingPAT.Load(), ContinuityErrors: h.continuityErrors.Load(),
		MissingPMT: h.missingPMT.Load(), MissingPID: h.missingPID.Load(), TransportErrors: h.transportErrors.Load(), TableErrors: h.tableErrors.Load(),
		LostPackets: h.lost.Load(), Scrambled: h.scrambled.Load(), LostDatagrams: h.lostDatagrams.Load(), LateDatagrams: h.lateDatagrams.Load()}
	if time.Since(time.Unix(0, h.measured.Load())) < 3*window { // or else nothing arrives any more
		r.BitRate, r.PCRJitter = h.bitRate.Load(), time.Duration(h.jitter.Load())
	}
	return r
}

// window is the time over which bit rate and jitter are measured.
const window = 5 * time.Second

// A monitor takes the measurements of a Demuxer that need time. It measures the intervals of tables by the programme's
// clock, so that a pause of the network is no missing table.
type monitor struct {
	health    *Health
	broadcast bool
	interval  time.Duration // of tables

	pcr      int64 // the last; -1: none
	elapsed  int64 // of that clock, without its jumps
	pat, pmt int64 // when each came last, in elapsed

	began             time.Time // of the window
	bytes, counted    int64     // in it; of those, how many are in health.packets
	first             int64     // elapsed at its first PCR
	arrived           time.Time // of that PCR; zero: none has
	earliest, slowest time.Duration
}

// clock takes a program_clock_reference (ISO 13818-1 2.4.3.5).
func (m *monitor) clock(b []byte, arrived time.Time, streams []*lane) {
	pcr := int64(b[0])<<25 | int64(b[1])<<17 | int64(b[2])<<9 | int64(b[3])<<1 | int64(b[4]>>7)
	const second = 90000
	step := Since(pcr, m.pcr)
	if m.pcr < 0 || step < 0 || step > second {
		step, m.arrived = 0, time.Time{}
	}
	m.pcr = pcr
	m.elapsed += step
	if !m.broadcast {
		return
	}
	if m.arrived.IsZero() {
		m.arrived, m.first = arrived, m.elapsed
	}
	delay := arrived.Sub(m.arrived) - ticks(m.elapsed-m.first)
	m.earliest, m.slowest = min(m.earliest, delay), max(m.slowest, delay)
	interval := m.interval.Milliseconds()*second/1000 + step // a table may have come just before this PCR's step
	m.expect(&m.pat, interval, &m.health.missingPAT)
	m.expect(&m.pmt, interval, &m.health.missingPMT)
	for _, l := range streams {
		if l.Coding.IsVideo() || l.Coding.IsAudio() {
			m.expect(&l.seen, 5*second, &m.health.missingPID)
		}
	}
}

// expect counts an error for each interval in which something has not come.
func (m *monitor) expect(last *int64, interval int64, errors *atomic.Int64) {
	if m.elapsed-*last > interval {
		*last = m.elapsed
		errors.Add(1)
	}
}

// tick publishes the measurements of a window that has ended.
func (m *monitor) tick(now time.Time) {
	m.health.packets.Add((m.bytes - m.counted) / packetSize)
	m.counted = m.bytes
	took := now.Sub(m.began)
	if took < window && took >= 0 {
		return
	}
	if !m.began.IsZero() && took > 0 {
		m.health.bitRate.Store(int64(float64(8*m.bytes) / took.Seconds()))
		m.health.jitter.Store(int64(m.slowest - m.earliest))
		m.health.measured.Store(now.UnixNano())
	}
	m.began, m.bytes, m.counted = now, 0, 0
	m.arrived, m.earliest, m.slowest = time.Time{}, 0, 0
}
