package apps

import (
	"context"
	"hash/crc32"
	"html"
	"time"

	"weir/internal/protocol/lineup"
)

// With more changes than these, one request for the whole EPG is cheaper than one for each.
const (
	maxChangedRuns  = 100
	maxChangedBytes = 16 << 20
)

// A GuideVersion says which EPG a reader has. It never changes.
type GuideVersion struct {
	Tag  string
	Runs map[string]lineup.Run // by guide ID
	Read time.Time             // when an edition was made of it
}

// changes are what a reader of one version of the EPG lacks of the origin's.
type changes struct {
	version GuideVersion
	outline lineup.Outline    // empty if the version is the known one
	texts   map[string][]byte // of the runs that differ, by guide ID
}

// fetchChanges returns what the origin's EPG changes in a known one. It returns nil if the caller should read the whole
// EPG: much has changed, a part is not to be had, or the origin is of release 1.1 and has no outline. If the origin
// fails, that reading reports it.
func (s *Server) fetchChanges(ctx context.Context, known GuideVersion) *changes {
	resp, err := fetch(ctx, s.opts.Edge, lineup.OutlinePath)
	if err != nil {
		return nil
	}
	defer resp.Close()
	if versionOf(resp) == known.Tag {
		return &changes{version: known}
	}
	c := &changes{version: GuideVersion{Tag: versionOf(resp), Runs: map[string]lineup.Run{}}, texts: map[string][]byte{}}
	if readJSON(ctx, lineup.OutlinePath, resp, &c.outline) != nil || c.outline.Head == "" || len(c.outline.Runs) > maxRows {
		return nil
	}
	var changed []lineup.Run
	var size int64
	for _, run := range c.outline.Runs {
		c.version.Runs[run.GuideID] = run
		if known.Runs[run.GuideID] != run {
			changed = append(changed, run)
			size += min(max(run.Size, 0), maxChangedBytes+1)
		}
	}
	if len(changed) > maxChangedRuns || size > maxChangedBytes {
		return nil
	}
	for _, run := range changed {
		var found lineup.RunText
		err := s.fetchJSON(ctx, run.Path(), &found)
		text := []byte(found.XMLTV)
		if err != nil || int64(len(text)) != run.Size || crc32.ChecksumIEEE(text) != run.CRC {
			return nil
		}
		c.texts[run.GuideID] = text
	}
	return c
}

// A runSummer finds the runs in the lines of a whole EPG, as the origin's outline has them.
type runSummer struct {
	runs      map[string]lineup.Run
	escapedID string
	last      lineup.Run // runs lacks it
}

// add takes in a line. It returns the guide ID of a programme.
func (s *runSummer) add(line []byte) (guideID string) {
	kind, id := ownerOf(line)
	if kind != programmeRow {
		return ""
	}
	if string(id) != s.escapedID {
		s.escapedID = string(id)
		guideID = html.UnescapeString(s.escapedID)
		s.last = s.all()[guideID]
		s.last.GuideID = guideID
	}
	s.last.Size += int64(len(line))
	s.last.CRC = crc32.Update(s.last.CRC, crc32.IEEETable, line)
	return s.last.GuideID
}

// all returns the runs so far, by guide ID.
func (s *runSummer) all() map[string]lineup.Run {
	if s.runs == nil {
		s.runs = map[string]lineup.Run{}
	}
	if s.last.Size > 0 && len(s.runs) < maxRows {
		s.runs[s.last.GuideID] = s.last
	}
	return s.runs
}
