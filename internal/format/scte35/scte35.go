// Package scte35 reads the messages by which broadcasters announce ad breaks (ANSI/SCTE 35).
//
// It promises that no message causes a panic or a line in the log, and that splice_insert and segmentation descriptors
// come out in one form.
package scte35

import (
	"errors"
	"fmt"
	"io"
	"log"
	"sync"
	"time"

	"github.com/Comcast/scte35-go/pkg/scte35"
)

// TableID is the first byte of every message.
const TableID = scte35.TableID

// A Message is a splice_info_section. A heartbeat has no events.
type Message struct {
	Timed  bool  // it has a splice time; else it applies at once
	PTS    int64 // the splice time with pts_adjustment, in 33 bits of 90 kHz
	Events []Event
}

// A Kind is what an event does.
type Kind uint8

// The kinds, in the order in which they apply at the same moment.
const (
	Cancel Kind = iota // withdraws the events of its ID
	In                 // ends a break
	Out                // starts a break
	Other              // anything else, such as the start of a programme
)

// An Event is a splice_insert or a segmentation descriptor.
type Event struct {
	Kind   Kind
	ID     uint32
	Insert bool // it is a splice_insert, whose IDs are apart from those of descriptors
	// Level orders breaks that contain each other: a single ad has the lowest.
	Level    int
	Duration time.Duration // as planned, and a day at most; 0: not known
	Returns  bool          // the break ends after Duration without another message
}

// ErrEncrypted is the error for a message that only the holder of a key can read.
var ErrEncrypted = errors.New("the message is encrypted")

// Decode reads a message. It leaves the CRC to the caller, because encoders write wrong ones into playlists.
func Decode(section []byte) (m Message, err error) {
	const shortest = 20 // a splice_null
	switch {
	case len(section) < shortest || section[0] != TableID:
		return m, errors.New("the message is no splice_info_section")
	case section[4]&0x80 != 0:
		return m, ErrEncrypted
	}
	defer func() {
		if r := recover(); r != nil {
			m, err = Message{}, fmt.Errorf("the message is malformed: %v", r)
		}
	}()
	silence()
	// The library returns what it has read along with an error. It takes spare bytes for a fault, and also a
	// splice_insert that cancels, from which it reads four bytes too many.
	s, err := scte35.DecodeBytes(section)
	cut := errors.Is(err, scte35.ErrBufferOverflow) && len(s.SpliceDescriptors) == 0
	m = Message{Timed: s.TimeSpecifiedFlag(), PTS: int64(s.SpliceTimePTS())}
	if c, ok := s.SpliceCommand.(*scte35.SpliceInsert); ok {
		if len(c.Components) > 0 && c.Components[0].SpliceTime != nil { // the first time is the default for all
			m.Timed, m.PTS = true, int64((*c.Components[0].SpliceTime.PTSTime+s.PTSAdjustment)&scte35.MaxPTS)
		}
		m.Events, cut = []Event{inserted(c)}, cut && !c.SpliceEventCancelIndicator
	} else {
		m.Events = described(s)
	}
	if cut {
		return Message{}, errors.New("the message is cut short")
	}
	return m, nil
}

// silence keeps the library from writing to standard error.
var silence = sync.OnceFunc(func() { scte35.Logger = log.New(io.Discard, "", 0) })

// levels has the segmentation_type_id of each start of a break, with its Level. The next ID is its end.
var levels = map[uint32]int{
	scte35.SegmentationTypeProviderAdStart: 0, scte35.SegmentationTypeDistributorAdStart: 0,
	scte35.SegmentationTypeDistributorPOStart: insertLevel, scte35.SegmentationTypeProviderPOStart: 2,
	scte35.SegmentationTypeProviderAdBlockStart: 3, scte35.SegmentationTypeDistributorAdBlockStart: 3,
	scte35.SegmentationTypeBreakStart: 4,
}

// insertLevel is that of a splice_insert, which offers distributors a place for their ads.
const insertLevel = 1

// inserted returns the event of a splice_insert.
func inserted(c *scte35.SpliceInsert) Event {
	e := Event{Kind: In, ID: c.SpliceEventID, Insert: true, Level: insertLevel}
	switch {
	case c.SpliceEventCancelIndicator:
		e.Kind = Cancel
	case c.OutOfNetworkIndicator:
		e.Kind = Out
		if d := c.BreakDuration; d != nil {
			e.Duration, e.Returns = duration(d.Duration), d.AutoReturn
		}
	}
	return e
}

// described returns the events of any other command.
func described(s *scte35.SpliceInfoSection) (events []Event) {
	heartbeat := false
	switch s.SpliceCommand.(type) {
	case *scte35.SpliceNull, *scte35.BandwidthReservation:
		heartbeat = true
	}
	for _, descriptor := range s.SpliceDescriptors {
		d, ok := descriptor.(*scte35.SegmentationDescriptor)
		if !ok {
			continue
		}
		level, isBreak := levels[d.SegmentationTypeID&^1]
		e := Event{Kind: Other, ID: d.SegmentationEventID, Level: level}
		switch {
		case d.SegmentationEventCancelIndicator:
			e.Kind = Cancel
		case d.SegmentationTypeID == scte35.SegmentationTypeContentIdentification: // is sent every few seconds
			heartbeat = true
			continue
		case isBreak && d.SegmentationTypeID&1 == 1:
			e.Kind = In
		case isBreak:
			e.Kind = Out
			if d.SegmentationDuration != nil {
				e.Duration, e.Returns = duration(*d.SegmentationDuration), true
			}
		}
		events = append(events, e)
	}
	if len(events) == 0 && !heartbeat {
		return []Event{{Kind: Other}}
	}
	return events
}

// duration converts ticks of 90 kHz to whole milliseconds.
func duration(ticks uint64) time.Duration {
	return min(time.Duration(ticks/90)*time.Millisecond, 24*time.Hour)
}
