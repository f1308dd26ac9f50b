package progressive

import "strings"

// A Format says what a player reads only at the start of a stream. It has an entry for each track, with commas between
// them: the codec, and after a slash its settings if the chunk shows those. An example is "h264,aac/48000/2,ac3".
// The empty Format is unknown.
type Format string

// Differs reports whether a player has to start anew if a chunk of the format next follows.
func (f Format) Differs(next Format) bool {
	if f == next || f == "" || next == "" {
		return false
	}
	before, after := strings.Split(string(f), ","), strings.Split(string(next), ",")
	if len(before) != len(after) {
		return true
	}
	for i := range before {
		if !includes(before[i], after[i]) && !includes(after[i], before[i]) {
			return true
		}
	}
	return false
}

// Then returns the format of a stream after a chunk of the format next. It keeps the settings that next does not show.
func (f Format) Then(next Format) Format {
	switch {
	case f == next || next == "":
		return f
	case f == "" || f.Differs(next):
		return next
	}
	tracks := strings.Split(string(f), ",")
	for i, track := range strings.Split(string(next), ",") {
		if includes(track, tracks[i]) {
			tracks[i] = track
		}
	}
	return Format(strings.Join(tracks, ","))
}

// includes reports whether the entry of a track says all that another does.
func includes(track, other string) bool { return strings.HasPrefix(track+"/", other+"/") }
