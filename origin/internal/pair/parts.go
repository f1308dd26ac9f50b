package pair

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"weir/origin/internal/live"
)

// Parts are the parts of a segment. Each update of an open segment repeats them, and as objects they would be half
// of the JSON that a follower decodes. So they travel as one string, with a line for each part:
//
//	DURATION FROM TO INDEPENDENT OF
type Parts []live.Part

// MarshalText implements [encoding.TextMarshaler].
func (parts Parts) MarshalText() ([]byte, error) {
	text := make([]byte, 0, 32*len(parts))
	for _, p := range parts {
		independent := int64(0)
		if p.Independent {
			independent = 1
		}
		for _, n := range [...]int64{int64(p.Duration), p.From, p.To, independent} {
			text = append(strconv.AppendInt(text, n, 10), ' ')
		}
		text = append(append(text, p.Of...), '\n')
	}
	return text, nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (parts *Parts) UnmarshalText(text []byte) (err error) {
	*parts = nil
	for line := range bytes.Lines(text) {
		var n [4]int64
		for i := range n {
			var field []byte
			field, line, _ = bytes.Cut(line, []byte(" "))
			if n[i], err = strconv.ParseInt(string(field), 10, 64); err != nil {
				return fmt.Errorf("field %d of part %d is no number", i, len(*parts))
			}
		}
		of := string(bytes.TrimSuffix(line, []byte("\n")))
		*parts = append(*parts, live.Part{Duration: time.Duration(n[0]), From: n[1], To: n[2], Independent: n[3] != 0, Of: of})
	}
	return nil
}
