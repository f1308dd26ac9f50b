package cmaf

// A Role is what an audio track is for; "": it is the programme's own.
type Role string

// The roles besides the programme's own audio.
const (
	Description Role = "description" // describes the video, for people who are blind
	Dialogue    Role = "dialogue"    // has clearer speech, for people who are hard of hearing
	Commentary  Role = "commentary"
)
