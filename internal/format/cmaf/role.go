package cmaf

// A Role is what an audio track is for; "": it is the programme's own.
type Role string

// The roles besides the programme's own audio.
const (
	Description Role = "description" // describes the video, for people who are blind
	Dialogue    Role = "dialogue"    // has clearer speech, for people who are hard of hearing
	Commentary  Role = "commentary"
)

// Characteristics returns the CHARACTERISTICS of a rendition with this role, by which players find it for the viewers
// who want it.
func (r Role) Characteristics() string {
	switch r {
	case Description:
		return "public.accessibility.describes-video"
	case Dialogue:
		return "public.accessibility.enhances-speech-intelligibility"
	case Commentary:
		return "public.auxiliary-content"
	}
	return ""
}
