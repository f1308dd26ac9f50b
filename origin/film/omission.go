package film

import "strings"

// What an [Omission] calls the images, whose paths the library does not know.
const (
	PosterName         = "the poster"
	SeriesPosterName   = "the poster of the series"
	BackdropName       = "the backdrop"
	SeriesBackdropName = "the backdrop of the series"
)

// An Omission says why a sidecar is left out of a video.
type Omission struct {
	File string // its path, or the name of an image
	Why  string
}

// omissionSeparator and the names of the images are a stored format: jobs and the ledgers of folders keep omissions as notes.
const omissionSeparator = " is left out: "

// Note returns the omission as it is stored and shown.
func (o Omission) Note() string { return o.File + omissionSeparator + o.Why }

// ParseOmission is the inverse of [Omission.Note]. It reports false for any other note.
func ParseOmission(note string) (Omission, bool) {
	file, why, ok := strings.Cut(note, omissionSeparator)
	return Omission{file, why}, ok
}

// A Remark says what the operator should know of a sidecar that a video has taken, such as how many cues are lost.
type Remark struct {
	File string // its path
	Text string
}

// remarkSeparator is a stored format too.
const remarkSeparator = " is taken, with a note: "

// Note returns the remark as it is stored and shown.
func (r Remark) Note() string { return r.File + remarkSeparator + r.Text }

// ParseRemark is the inverse of [Remark.Note]. It reports false for any other note.
func ParseRemark(note string) (Remark, bool) {
	file, text, ok := strings.Cut(note, remarkSeparator)
	return Remark{file, text}, ok
}
