package supplement

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/format/language"
	"weir/internal/format/textfile"
	"weir/internal/format/timedtext"
	"weir/internal/media/menu"
	"weir/internal/protocol/api"
	"weir/origin/film/internal/hlsfolder"
	"weir/playlist"
)

const (
	maxTracks = 100
	maxLabel  = 200
	// Players load the cues of a track at once, and the origin those of all.
	maxTrackBytes = 4 << 20
	maxAllBytes   = 16 << 20
	group         = "subtitles"
)

// A track is one set of subtitles.
type track struct {
	ID string `json:"id,omitempty"` // kept only for the operator's
	language.Label
	// Cues is WebVTT without its header, from the start of the video. It goes on behind the end, for the sake of shifts.
	Cues       string        `json:"cues"`
	Origin     time.Duration `json:"origin,omitempty"` // the time in its file at which the video starts
	Leader     string        `json:"leader,omitempty"` // the cues before that, with the times of the file
	Late       bool          `json:"late,omitempty"`   // it begins an hour late or more, and yet fits; earlier releases did not ask
	Unreadable int           `json:"unreadable,omitempty"`
	Notes      string        `json:"notes,omitempty"` // of its reader, one a line

	guess textfile.Guess // of a file that has just been read
	from  string
	own   *playlist.Rendition // nil: it is added
	shift time.Duration       // how much later than in its file it is shown
}

// isOfMedia reports whether viewers receive the track as the media have it.
func (t track) isOfMedia() bool { return t.own != nil && t.shift == 0 }

// equals reports whether two tracks have the same label and cues, whichever release has read them.
func (t track) equals(other track) bool { return t.Label == other.Label && t.Cues == other.Cues }

// An index is the multivariant playlist of the media.
type index struct {
	text      []byte
	first     playlist.Variant
	subtitles []playlist.Rendition
}

func (x *index) read(m Media) (err error) {
	if x.text, err = m.Read(hlsfolder.Index, 0, playlist.MaxPushed); err != nil {
		return err
	}
	parsed, err := playlist.ParseMultivariant(x.text)
	if err != nil || len(parsed.Variants) == 0 {
		return cmp.Or(err, errors.New("its multivariant playlist has no variant"))
	}
	for _, v := range parsed.Variants {
		if v.FrameRate > x.first.FrameRate || x.first.URI == "" {
			x.first = v
		}
	}
	for _, r := range parsed.Renditions {
		if r.Type == "SUBTITLES" && (x.subtitles == nil || r.GroupID == x.subtitles[0].GroupID) {
			x.subtitles = append(x.subtitles, r)
		}
	}
	return nil
}

func idOf(l language.Label) string {
	return strings.ToLower(strings.TrimSuffix(cmp.Or(l.Tag(), "und")+"."+l.Role(), "."))
}

// tracks returns those that viewers receive, and all of the media and the sidecars.
func (s *State) tracks() (shown, below []track) {
	if s.Load() != nil {
		return nil, nil
	}
	for _, r := range s.index.subtitles {
		below = append(below, track{from: "video", own: &r, Label: language.Label{Language: r.Language, Default: r.Default, Forced: r.Forced,
			Impaired: strings.Contains(r.Characteristics, "describes-music-and-sound")}})
	}
	for _, t := range s.Sidecars.Subtitles {
		t.from = "sidecar"
		below = append(below, t)
	}
	count := map[string]int{}
	for i := range below {
		t := &below[i]
		t.ID = idOf(t.Label)
		count[t.ID]++
		if count[t.ID] > 1 {
			t.ID += fmt.Sprint(".", count[t.ID])
		}
		if !slices.Contains(s.Removed, s.digest(t)) && (s.Removed == nil || !slices.Contains(s.Removed, s.formerDigest(t))) {
			shown = append(shown, *t)
		}
	}
	for _, t := range s.Operator.Subtitles {
		t.from = "operator"
		if i := slices.IndexFunc(shown, withID(t.ID)); i >= 0 {
			shown[i] = t
		} else {
			shown = append(shown, t)
		}
	}
	for i := range shown {
		s.applyShift(&shown[i])
	}
	return shown, below
}

// digest names a track for as long as its file stays the same. The operator's stay until they are set anew.
func (s *State) digest(t *track) string {
	text := idOf(t.Label) + t.Cues
	if t.own != nil {
		text = s.media.Version + t.own.URI
	} else if t.from == "operator" {
		text = t.ID
	} else if t.Origin > 0 { // the same cues from 0 are another file, which a shift of this one does not fit
		text += t.Origin.String()
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text)))
}

// formerDigest is for a migration. It returns the digest that a sidecar had when a release stored it that knew no
// timecodes, and dropped the cues behind the end.
func (s *State) formerDigest(t *track) string {
	if t.from != "sidecar" {
		return s.digest(t)
	}
	kept := slices.DeleteFunc(t.cues(), func(c timedtext.Cue) bool { return c.Start >= s.media.Duration })
	return s.digest(&track{Label: t.Label, Cues: written(kept)})
}

func withID(id string) func(track) bool {
	return func(t track) bool { return strings.EqualFold(t.ID, id) }
}

// convert returns the track for a file, whose encoding may be "".
func (s *State) convert(l language.Label, file []byte, encoding string) (track, error) {
	shown, _ := s.tracks()
	read, err := timedtext.Parse(file, encoding, s.index.first.FrameRate)
	if err != nil {
		return track{}, err
	}
	if read.Guess.Line > 0 {
		read.Notes = append(read.Notes, read.Guess.String()+": if letters are wrong, "+giveEncoding)
	}
	t := trackOf(read, s.media.Duration)
	t.Label, t.guess = l, read.Guess
	size := len(t.Cues) + len(t.Leader)
	all := size
	for _, t := range slices.Concat(s.Sidecars.Subtitles, s.Operator.Subtitles) {
		all += len(t.Cues) + len(t.Leader)
	}
	switch {
	case read.Cues[0].Start >= t.Origin+s.media.Duration:
		return track{}, fmt.Errorf("its first line is at %s, after the end of the video, and so are all %d", timedtext.Stamp(read.Cues[0].Start), len(read.Cues))
	case size > maxTrackBytes:
		return track{}, fmt.Errorf("it has more than %d MiB of text", maxTrackBytes>>20)
	case len(shown) >= maxTracks || all > maxAllBytes:
		return track{}, fmt.Errorf("a video may have %d subtitles with %d MiB of text", maxTracks, maxAllBytes>>20)
	}
	return t, nil
}

const giveEncoding = "save the file as UTF-8, name a sidecar like NAME.hr.windows-1250.srt, or add it by weir vod subtitles add with --encoding"

// checkLetters refuses a track if it is one of an earlier layer with other letters, by another guess of its encoding.
func (t track) checkLetters(was Layer) error {
	if t.guess.Line == 0 || slices.ContainsFunc(was.Subtitles, t.equals) {
		return nil
	}
	for _, before := range was.Subtitles {
		if before.Label != t.Label {
			continue
		}
		for old, now := range differentLines(before.Cues, t.Cues) {
			if former := t.guess.Respells(old, now); former != "" {
				return fmt.Errorf("%s, but the video keeps its subtitles that were read as %s: to change them, %s", t.guess, former, giveEncoding)
			}
		}
	}
	return nil
}

// differentLines returns the lines that differ between two texts, at the same places.
func differentLines(a, b string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for line := range strings.SplitSeq(a, "\n") {
			other, rest, _ := strings.Cut(b, "\n")
			b = rest
			if line != other && !yield(line, other) {
				return
			}
		}
	}
}

// parseLabel reads the end of a file's name, whose last part may be an encoding, as in hr.windows-1250. Only standard
// names count, since others such as greek are languages too.
func parseLabel(words string) (_ language.Label, encoding string) {
	last := words[strings.LastIndexByte(words, '.')+1:]
	if name, err := textfile.EncodingName(last); err == nil && strings.EqualFold(name, last) && name != "utf-8" { // many files claim that
		words, encoding = strings.TrimSuffix(words, last), name
	}
	return language.ParseLabel(abridge.Text(words, maxLabel)), encoding
}

// AddSidecar adds subtitles that lie beside the video's file, and returns what the operator should know of them. was
// has the sidecars that the video had before.
func (s *State) AddSidecar(label string, file []byte, was Layer) (notes []string, err error) {
	l, encoding := parseLabel(label)
	t, err := s.convert(l, file, encoding)
	if err == nil {
		err = t.checkLetters(was)
	}
	if err != nil || slices.ContainsFunc(s.Sidecars.Subtitles, t.equals) { // one text may lie there in two formats
		return nil, err
	}
	s.Sidecars.Subtitles = append(s.Sidecars.Subtitles, t)
	t.from = "sidecar"
	s.applyShift(&t)
	_, notes = t.report(s.media.Duration)
	return notes, nil
}

// KeepSidecar takes over subtitles from an earlier layer, for a file with this label that can no longer be read. The
// caller has added all other files.
func (s *State) KeepSidecar(label string, was Layer) {
	l, _ := parseLabel(label)
	labelled := func(all []track) []track {
		return slices.DeleteFunc(slices.Clone(all), func(t track) bool { return t.Label != l })
	}
	before, now := labelled(was.Subtitles), labelled(s.Sidecars.Subtitles)
	if i := slices.IndexFunc(before, func(t track) bool { return !slices.ContainsFunc(now, t.equals) }); i >= 0 && len(now) < len(before) {
		s.Sidecars.Subtitles = append(s.Sidecars.Subtitles, before[i])
	}
}

// KeepSidecars takes over the subtitles of an earlier layer that no file of their label has replaced.
func (s *State) KeepSidecars(was Layer) {
	now := slices.Clone(s.Sidecars.Subtitles)
	var all []track
	for _, before := range was.Subtitles { // in their order, which is that of the menu
		i := slices.IndexFunc(now, before.equals)
		if i < 0 { // a changed file takes its place
			i = slices.IndexFunc(now, func(t track) bool { return t.Label == before.Label && !slices.ContainsFunc(was.Subtitles, t.equals) })
		}
		if i >= 0 {
			before = now[i]
			now = slices.Delete(now, i, i+1)
		}
		if !slices.ContainsFunc(all, before.equals) {
			all = append(all, before)
		}
	}
	s.Sidecars.Subtitles = append(all, now...)
}

// numbered matches the end of the ID of further subtitles with one language and role.
var numbered = regexp.MustCompile(`\.[2-9]$|\.[1-9]\d$`)

// Set adds the operator's subtitles, in place of those with that ID. An ID that the video lacks is read as a label.
// The file's encoding may be "".
func (s *State) Set(id string, file []byte, encoding string) error {
	shown, _ := s.tracks()
	l, named := parseLabel(id)
	number := numbered.FindString(id)
	if i := slices.IndexFunc(shown, withID(id)); i >= 0 {
		l, id = shown[i].Label, shown[i].ID
	} else {
		id = idOf(l)
		if l.Language == "" {
			return errors.New("weir does not know their language: name it by its code or its English name, as in de or German")
		} else if l.Title != "" {
			id += "." + strings.ToLower(strings.ReplaceAll(l.Title, " ", "-"))
		} else {
			id += number
		}
	}
	s.dropOperators(id)
	t, err := s.convert(l, file, cmp.Or(encoding, named))
	t.ID = id
	s.Operator.Subtitles = append(s.Operator.Subtitles, t)
	return err
}

// dropOperators forgets the operator's subtitles with an ID, and their shift.
func (s *State) dropOperators(id string) {
	if i := slices.IndexFunc(s.Operator.Subtitles, withID(id)); i >= 0 {
		delete(s.Shifts, s.digest(&track{ID: s.Operator.Subtitles[i].ID, from: "operator"}))
		s.Operator.Subtitles = slices.Delete(s.Operator.Subtitles, i, i+1)
	}
}

// Remove removes the subtitles with an ID, and reports whether the video had them.
func (s *State) Remove(id string) bool {
	shown, below := s.tracks()
	s.dropOperators(id)
	if i := slices.IndexFunc(below, withID(id)); i >= 0 && !slices.Contains(s.Removed, s.digest(&below[i])) {
		s.Removed = append(s.Removed, s.digest(&below[i]))
	}
	return slices.ContainsFunc(shown, withID(id))
}

// List returns the subtitles that viewers receive.
func (s *State) List() []api.SubtitleTrack {
	shown, _ := s.tracks()
	all := make([]api.SubtitleTrack, len(shown))
	for i, r := range renditionsOf(shown) {
		all[i] = api.SubtitleTrack{ID: shown[i].ID, Name: r.Name, Language: r.Language, Default: r.Default, Forced: r.Forced, SDH: shown[i].Impaired, From: shown[i].from,
			Shift: api.Seconds(shown[i].shift)}
		all[i].Lost, all[i].Notes = shown[i].report(s.media.Duration)
	}
	return all
}

// renditionsOf returns a rendition for each track. Of those that are marked as the default, the last counts.
func renditionsOf(tracks []track) []playlist.Rendition {
	list, first := make([]playlist.Rendition, len(tracks)), -1
	for i, t := range tracks {
		if t.Default {
			first = i
		}
	}
	for i, t := range tracks {
		r := playlist.Rendition{Type: "SUBTITLES", Name: t.Name("Subtitles"), Language: t.Tag(), Forced: t.Forced, URI: fmt.Sprint(SubtitlesDir, i+1, "/index.m3u8")}
		if t.own != nil {
			added := r.URI
			r = *t.own
			if !t.isOfMedia() {
				r.URI = added
			}
		} else if t.Impaired {
			r.Characteristics = language.SDH
		}
		r.GroupID, r.Default = group, i == first
		list[i] = r
	}
	menu.Distinguish(list, func(i int) bool { return tracks[i].Comment || tracks[i].own != nil && !tracks[i].own.Autoselect })
	return list
}

// buildSubtitles adds a playlist with one segment for each added track, and the multivariant playlist. Subtitles "MAY
// have different Target Durations if they have an EXT-X-PLAYLIST-TYPE of VOD" (HLSbis 6.2.4).
func (s *State) buildSubtitles(f *Folder) error {
	shown, _ := s.tracks()
	if s.err != nil {
		return s.err
	}
	start := sync.OnceValues(func() (time.Duration, error) { return hlsfolder.Start(s.index.first.URI, s.media.Read) })
	renditions := renditionsOf(shown)
	f.Subtitled = len(shown) > 0
	for i, t := range shown {
		if tag := renditions[i].Language; tag != "" && tag != "und" && !slices.Contains(f.Languages, tag) {
			f.Languages = append(f.Languages, tag)
		}
		if t.isOfMedia() {
			continue
		}
		at, err := start()
		if err != nil {
			return fmt.Errorf("find the time of its first frame: %w", err)
		}
		list := playlist.Media{Type: playlist.VOD, EndList: true, TargetDuration: int(math.Ceil(s.media.Duration.Seconds())),
			Segments: []playlist.Segment{{URI: "0.vtt", Duration: s.media.Duration}}}
		f.texts[renditions[i].URI] = list.Append(nil)
		f.texts[fmt.Sprint(SubtitlesDir, i+1, "/0.vtt")] = segmentOf(t.place(s.media.Duration), at)
	}
	if slices.ContainsFunc(shown, func(t track) bool { return !t.isOfMedia() }) || len(shown) != len(s.index.subtitles) {
		f.texts[hlsfolder.Index] = s.index.with(renditions)
	}
	return nil
}

// segmentOf returns the segment for the cues of a video whose first frame has a media time. Its cues are in media time, since
// players that are built on FFmpeg ignore X-TIMESTAMP-MAP.
func segmentOf(cues string, start time.Duration) []byte {
	ms := (start.Round(time.Millisecond).Milliseconds() * 90) & (1<<33 - 1) / 90
	start = time.Duration(ms) * time.Millisecond
	out := fmt.Appendf(nil, "WEBVTT\nX-TIMESTAMP-MAP=LOCAL:%s,MPEGTS:%d\n", timedtext.Stamp(start), ms*90)
	return append(out, timedtext.Delay(cues, start)...)
}

var (
	subtitlesLine = regexp.MustCompile(`^#EXT-X-MEDIA:(?:[^"]|"[^"]*")*?TYPE=SUBTITLES`)
	groupOfLine   = regexp.MustCompile(`,\s*SUBTITLES="[^"]*"|SUBTITLES="[^"]*",`)
)

// with returns the playlist with other subtitles. It keeps all other lines, whose tags package playlist may not know.
func (x *index) with(subtitles []playlist.Rendition) (out []byte) {
	listed := false
	for line := range bytes.Lines(x.text) {
		if bytes.HasPrefix(line, []byte("#EXT-X-STREAM-INF:")) {
			for tag := range bytes.Lines((&playlist.Multivariant{Renditions: subtitles}).Append(nil)) {
				if !listed && subtitlesLine.Match(tag) {
					out = append(out, tag...)
				}
			}
			line, listed = groupOfLine.ReplaceAll(line, nil), true
			if len(subtitles) > 0 {
				line = append(bytes.TrimSpace(line), `,SUBTITLES="`+group+"\"\n"...)
			}
		}
		if !subtitlesLine.Match(line) {
			out = append(out, line...)
		}
	}
	return out
}
