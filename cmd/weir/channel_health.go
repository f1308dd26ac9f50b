package main

import (
	"fmt"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

// addHealth adds lines to t about what weir has measured of an input: one while all is well.
func addHealth(t *table, in *api.Input) {
	h := in.Health
	if h == nil {
		return
	}
	var errors, packets, repairs tally
	for _, indicator := range [][2]string{{"sync", "TS_sync_loss"}, {"pat", "PAT_error"}, {"continuity", "Continuity_count_error"}, {"pmt", "PMT_error"},
		{"pid", "PID_error"}, {"transport", "Transport_error"}, {"crc", "CRC_error"}} {
		errors.add(indicator[1], h.Errors[indicator[0]])
	}
	packets.add("lost", h.LostPackets)
	packets.add("scrambled", h.ScrambledPackets)
	packets.add("datagrams lost", h.LostDatagrams)
	packets.add("datagrams late", h.LateDatagrams)
	repairs.add("silence added", h.SilenceAdded.Duration().Round(time.Millisecond))
	repairs.add("audio dropped", h.AudioDropped.Duration().Round(time.Millisecond))
	repairs.add("changes of the source", int64(h.Changes))

	summary := tally{"no bit rate"}
	if h.Rate > 0 {
		summary = tally{rate(h.Rate)}
	}
	summary.add("PCR jitter", h.PCRJitter.Duration().Round(100*time.Microsecond))
	if errors == nil && packets == nil && in.Error == "" {
		summary = append(summary, "no errors")
	}
	t.line("health", in.Input+": "+summary.String())
	if errors != nil {
		t.line("  TR 101 290", errors)
	}
	if packets != nil {
		t.line("  packets", fmt.Sprintf("received %d, %v", h.Packets, packets))
	}
	if repairs != nil {
		t.line("  repairs", repairs)
	}
}

// A tally lists the figures that are not zero.
type tally []string

// add takes an int64 or a duration.
func (t *tally) add(name string, figure any) {
	if figure != int64(0) && figure != time.Duration(0) {
		*t = append(*t, fmt.Sprint(name, " ", figure))
	}
}

// String implements [fmt.Stringer].
func (t tally) String() string { return strings.Join(t, ", ") }
