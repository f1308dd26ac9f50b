package apps

import (
	"path/filepath"
	"time"

	"weir/internal/storage/pieces"
	"weir/internal/storage/spill"
)

// A savedEdition is what is saved beside the sections of an edition.
type savedEdition struct {
	Zone, ContentType string
	Tag               string
	Read              time.Time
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
func (s *Server) saveEdition(zone *time.Location, set *pieces.Set[legend], about savedEdition) {
	if _, saves := s.diskOf(zone); !saves {
		return
	}
	if err := pieces.Save(set, about); err != nil {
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
	set, saved, err := pieces.Load[legend, savedEdition](disk)
	if set == nil || saved.Zone != zone.String() {
		return nil, err
	}
	if e := newEdition(saved, set, nil); !e.isOver() {
		return e, nil
	}
	return nil, nil
}
