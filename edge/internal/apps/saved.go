package apps

import (
	"fmt"
	"path/filepath"
	"time"

	"weir/internal/storage/pieces"
	"weir/internal/storage/spill"
)

// A savedEdition is what is saved beside the pieces of an edition. It has all channels, so it says nothing about rights.
type savedEdition struct {
	Zone, ContentType string
	Version           GuideVersion
	Rows              []savedRow
}

type savedRow struct {
	Kind     rowKind
	GuideID  string
	Key      pieces.Key
	From, To int64
	Age      uint8
}

// GuideDisk returns where the edge saves what it has made of the EPG. Without a Dir it saves nothing.
func (s *Server) GuideDisk() spill.Disk {
	if s.dir() == "" {
		return spill.Disk{}
	}
	return spill.Disk{Dir: filepath.Join(s.dir(), "epg"), KeepFree: keepFree}
}

// diskOf returns where the edition of a zone is saved, and whether it is.
func (s *Server) diskOf(zone *time.Location) (_ spill.Disk, saves bool) {
	d, name := s.GuideDisk(), "zoned"
	if isUTC(zone) {
		name = "utc"
	}
	return spill.Disk{Dir: filepath.Join(d.Dir, name), KeepFree: d.KeepFree}, d.Dir != ""
}

// saveEdition keeps an edition over a restart.
func (s *Server) saveEdition(zone *time.Location, e *edition) {
	if _, saves := s.diskOf(zone); !saves {
		return
	}
	saved := savedEdition{Zone: zone.String(), ContentType: e.contentType, Version: e.version}
	for _, r := range e.rows {
		saved.Rows = append(saved.Rows, savedRow{r.kind, r.guideID, r.piece.Key(), r.span.from, r.span.to, r.span.age})
	}
	if err := pieces.Save(e.set, saved); err != nil {
		s.opts.Lineups.log.Warn("the EPG is not saved: after a restart apps wait until it is made anew", "error", err)
	}
}

// ReadSaved reads the saved editions that apps may request.
func (s *Server) ReadSaved() {
	s.keeperOf(time.UTC).peek()
	if zone := s.opts.Xtream(); zone != nil {
		s.keeperOf(zone).peek()
	}
}

// loadEdition returns the saved edition of a zone, or nil if there is none with a programme that is still to end.
func (s *Server) loadEdition(zone *time.Location) (*edition, error) {
	disk, saves := s.diskOf(zone)
	if !saves {
		return nil, nil
	}
	set, saved, err := pieces.Load[savedEdition](disk)
	if set == nil || saved.Zone != zone.String() {
		return nil, err
	}
	rows := make([]row, len(saved.Rows))
	for i, r := range saved.Rows {
		rows[i] = row{r.Kind, r.GuideID, set.Piece(r.Key), rowSpan{r.From, r.To, r.Age}}
		if rows[i].piece == nil {
			return nil, fmt.Errorf("%s lacks a piece", disk.Dir)
		}
	}
	if e := newEdition(saved.Version, saved.ContentType, rows, set, nil); !e.isOver() {
		return e, nil
	}
	return nil, nil
}
