package supplement

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/format/timedtext"
	"weir/internal/protocol/api"
	"weir/origin/film/internal/hlsfolder"
)

const maxShift = 24 * time.Hour

// ErrNoSubtitles says that a video has none with some ID.
var ErrNoSubtitles = errors.New("no such subtitles")

// trackOf returns the track for what has been read of a file, for a video of some length.
func trackOf(f timedtext.File, length time.Duration) track {
	t := track{Origin: f.Origin(length), Unreadable: f.Unreadable, Notes: strings.Join(f.Notes, "\n")}
	t.Late = t.Origin == 0 && timedtext.BeginAt(f.Cues, time.Hour)
	var leader, rest []byte
	for _, c := range f.Cues {
		if c.Start < t.Origin {
			leader = c.Append(leader)
		} else {
			c.Start, c.End = c.Start-t.Origin, c.End-t.Origin
			rest = c.Append(rest)
		}
	}
	t.Leader, t.Cues = string(leader), string(rest)
	return t
}

// cues returns all, with the times of the file.
func (t track) cues() []timedtext.Cue {
	rest := timedtext.ReadWritten(t.Cues)
	for i := range rest {
		rest[i].Start += t.Origin
		rest[i].End += t.Origin
	}
	return append(timedtext.ReadWritten(t.Leader), rest...)
}

// place returns the cues that a video of some length shows, as WebVTT without its header.
func (t track) place(length time.Duration) string {
	shown, _ := timedtext.Place(t.cues(), t.shift, length)
	return written(shown)
}

func written(cues []timedtext.Cue) string {
	var text []byte
	for _, c := range cues {
		text = c.Append(text)
	}
	return string(text)
}

// report returns what the operator should know of a track.
func (t track) report(length time.Duration) (_ api.LostCues, notes []string) {
	cues := t.cues()
	switch {
	case t.Origin > 0 && t.shift == -t.Origin:
		notes = append(notes, timedtext.OriginNote(t.Origin)+": reset the shift if that is wrong")
	case t.Late && t.shift == 0:
		notes = append(notes, timedtext.LateNote)
	case t.Origin == 0 && !t.Late && t.own == nil && timedtext.BeginAt(cues, time.Hour):
		notes = append(notes, "its cues begin only after an hour: if that is a timecode, add or touch the file again, since an earlier release has not stored those after the end of the video")
	}
	_, lost := timedtext.Place(cues, t.shift, length)
	lost.Unreadable = t.Unreadable
	if lost != (timedtext.Loss{}) {
		notes = append(notes, lost.String())
	}
	if t.Notes != "" {
		notes = append(notes, strings.Split(t.Notes, "\n")...)
	}
	return api.LostCues(lost), notes
}

// applyShift gives a track the operator's shift, or else that which takes its timecode off.
func (s *State) applyShift(t *track) {
	t.shift = -t.Origin
	if len(s.Shifts) == 0 {
		return
	}
	shift, ok := s.Shifts[s.digest(t)]
	if !ok {
		shift, ok = s.Shifts[s.formerDigest(t)]
	}
	if ok {
		t.shift = shift
	}
	if t.own != nil {
		t.Cues = s.Copies[s.digest(t)]
	}
}

// Shift moves the subtitles with an ID in time. The shift has one of its fields.
func (s *State) Shift(id string, shift api.SubtitleShift) error {
	shown, _ := s.tracks()
	i := slices.IndexFunc(shown, withID(id))
	if i < 0 {
		return ErrNoSubtitles
	}
	t := &shown[i]
	if shift.To != nil {
		t.shift = shift.To.Duration().Round(time.Millisecond)
	} else {
		t.shift += shift.By.Duration().Round(time.Millisecond)
	}
	if t.shift.Abs() > maxShift {
		return fmt.Errorf("they would be more than %.0f hours from the times of their file", maxShift.Hours())
	}
	key := s.digest(t)
	delete(s.Shifts, s.formerDigest(t))
	if t.shift == -t.Origin {
		delete(s.Shifts, key)
		delete(s.Copies, key)
		return nil
	}
	if t.own != nil && t.Cues == "" {
		if err := s.copyCues(t); err != nil {
			return err
		}
	}
	if s.Shifts == nil {
		s.Shifts = map[string]time.Duration{}
	}
	s.Shifts[key] = t.shift
	return nil
}

// copyCues keeps the cues of a track of the media, whose segments cannot change.
func (s *State) copyCues(t *track) error {
	start, err := hlsfolder.Start(s.index.first.URI, s.media.Read)
	var cues []timedtext.Cue
	if err == nil {
		cues, err = hlsfolder.Cues(t.own.URI, start, maxAllBytes, s.media.Read)
	}
	if err != nil {
		if !errors.Is(err, hlsfolder.ErrNoPlainCues) {
			s.err = err
		}
		return err
	}
	text := written(cues)
	all := len(text)
	for _, other := range s.Copies {
		all += len(other)
	}
	if len(text) == 0 || len(text) > maxTrackBytes || all > maxAllBytes {
		return hlsfolder.ErrNoPlainCues
	}
	if s.Copies == nil {
		s.Copies = map[string]string{}
	}
	s.Copies[s.digest(t)] = text
	return nil
}

// dropStaleCopies forgets the shifted subtitles of media that have been replaced.
func (s *State) dropStaleCopies() {
	for key := range s.Copies {
		_, below := s.tracks()
		if s.err == nil && !slices.ContainsFunc(below, func(t track) bool { return s.digest(&t) == key }) {
			delete(s.Copies, key)
			delete(s.Shifts, key)
		}
	}
}
