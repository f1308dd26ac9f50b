package cmaf

import "strings"

// An Obstacle says why browsers cannot start to play H.264 at its key frames; "": they can.
type Obstacle string

// The obstacles.
const (
	// IntraRefresh: no frame is whole by itself, so Chromium finds none to start at.
	IntraRefresh Obstacle = "it has intra refresh instead of key frames"
	// OpenGOPs: a picture releases a reference frame from before the key frame (ITU-T H.264 8.2.5.4). A decoder that has
	// started there lacks that frame, and Chromium stops. It plays open GOPs that release none.
	OpenGOPs Obstacle = "its GOPs are open"
	// StudioProfile: phones and televisions decode only 8 bits in 4:2:0.
	StudioProfile Obstacle = "it has 10 bits, 4:2:2 or 4:4:4"
)

// ObstacleOf returns the obstacle that a codec of RFC 6381 shows by itself.
func ObstacleOf(codec string) Obstacle {
	kind, parameters, _ := strings.Cut(codec, ".")
	if kind != "avc1" && kind != "avc3" || len(parameters) < 2 {
		return ""
	}
	switch parameters[:2] {
	case "6e", "7a", "f4", "2c": // High 10, High 4:2:2, High 4:4:4 and CAVLC 4:4:4
		return StudioProfile
	}
	return ""
}

// checkedGOPs is how many open GOPs tell how an encoder works.
const checkedGOPs = 8

// A JoinCheck reads the slice headers of a track's first open GOPs, and finds its [Obstacle].
type JoinCheck struct {
	video *videoTrack
	gops  int         // that have begun
	open  bool        // the present GOP is read
	gop   *restart264 // counts its pictures; nil: none has come yet
}

// NewJoinCheck returns nil unless an init segment has only a track of H.264 that is not encrypted.
func NewJoinCheck(rawInit []byte) *JoinCheck {
	init, err := ParseInit(rawInit)
	if err != nil {
		return nil
	}
	video := rewritable(init)
	if video == nil {
		return nil
	}
	if _, ok := video.codec.(*avcHeaders); !ok {
		return nil
	}
	return &JoinCheck{video: video}
}

// Begin starts the next GOP. open: its key frame is no IDR frame.
func (j *JoinCheck) Begin(open bool) {
	j.open = open && j.gops < checkedGOPs
	j.gop = nil
	if j.open {
		j.gops++
	}
}

// Add reads the next samples of the GOP.
func (j *JoinCheck) Add(samples []byte) Obstacle {
	if !j.open {
		return ""
	}
	for _, nal := range unitsOf(samples) {
		s := readUnit264(nal, j.video)
		if s == nil {
			continue
		}
		if j.gop == nil {
			j.gop = &restart264{key: []*slice264{s}, number: s.number}
		}
		kept := j.gop.renumber(s).marking
		switch {
		case j.gop.pictures == 1 && !s.intra:
			return IntraRefresh
		case len(kept) < len(s.marking):
			return OpenGOPs
		}
	}
	return ""
}
