package response

// A Kind is the kind of object that a response is for. It is a metric label.
type Kind uint8

// The kinds.
const (
	Other Kind = iota // no such object
	Multivariant
	MediaPlaylist
	Init
	Segment
	Part
	Growing // a segment that is not finished yet
	MPD
	Kinds
)

func (k Kind) String() string {
	return [Kinds]string{"other", "multivariant", "playlist", "init", "segment", "part", "growing", "mpd"}[k]
}
