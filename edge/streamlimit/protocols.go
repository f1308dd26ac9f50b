package streamlimit

import (
	"time"

	"weir/internal/protocol/streams"
)

// A protocol is one way to count streams. R is the report of one stream, and V the verdict on a batch of them.
type protocol[R, V any] struct {
	path      string
	batchSize int

	// At the edge that serves the streams.
	due      func(now time.Time, of func(customer streams.ID) bool) []R
	customer func(R) streams.ID
	apply    func(reports []R, verdict V, now time.Time) (ended int)

	// At the edge that counts them.
	count func(reports []R, refuseNewest bool, now time.Time) V

	// Between the two.
	appendReports func(b []byte, reports []R, now time.Time) []byte
	parseReports  func(b []byte, now time.Time) ([]R, error)
	appendVerdict func(b []byte, verdict V) []byte
	parseVerdict  func(b []byte, reports int) (V, error)
}

// byAddressProtocol counts streams by address.
func byAddressProtocol(byAddress *streams.ByAddress, counter *streams.Counter) protocol[streams.Report, []streams.ID] {
	return protocol[streams.Report, []streams.ID]{
		path:      ByAddressPath,
		batchSize: streams.MaxReports,
		due:       byAddress.DueOf,
		customer:  func(r streams.Report) streams.ID { return r.Customer },
		apply: func(reports []streams.Report, ended []streams.ID, _ time.Time) int {
			return byAddress.Judged(reports, ended)
		},
		count: counter.Count,
		appendReports: func(b []byte, reports []streams.Report, _ time.Time) []byte {
			return streams.AppendReports(b, reports)
		},
		parseReports:  streams.ParseReports,
		appendVerdict: streams.AppendIDs,
		parseVerdict:  func(b []byte, _ int) ([]streams.ID, error) { return streams.ParseIDs(b) },
	}
}

// playsProtocol counts streams by device and channel.
func playsProtocol(plays *streams.Plays, judge *streams.Judge) protocol[streams.Note, []streams.Verdict] {
	return protocol[streams.Note, []streams.Verdict]{
		path:          PlaysPath,
		batchSize:     streams.MaxNotes,
		due:           plays.DueOf,
		customer:      func(n streams.Note) streams.ID { return n.Customer },
		apply:         plays.Judged,
		count:         judge.Count,
		appendReports: streams.AppendNotes,
		parseReports:  streams.ParseNotes,
		appendVerdict: streams.AppendVerdicts,
		parseVerdict:  streams.ParseVerdicts,
	}
}
