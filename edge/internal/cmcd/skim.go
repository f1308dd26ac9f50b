package cmcd

import (
	"strings"

	"github.com/cespare/xxhash/v2"
)

// Skim is the quick look that every request gets, where [Data.Read] would cost too much. It returns [Report.Session],
// and whether the data may tell of more than steady playback: of a first frame, a stall, an error or a state other than
// playing.
func (d *Data) Skim() (session uint64, eventful bool) {
	named := false // there may be a sid
	for _, text := range &d.texts {
		// The keys bs, bsd, msd, sta and sid have an s, and little else has.
		for i := indexFrom(text, 0, 's'); i >= 0; i = indexFrom(text, i+1, 's') {
			before, after := text[:i], text[i+1:]
			switch {
			case strings.HasSuffix(before, "b"), strings.HasSuffix(before, "m") && strings.HasPrefix(after, "d"):
				eventful = true
			case strings.HasPrefix(after, "ta"):
				eventful = eventful || assigns(after[2:], Playing)
			}
			if session == 0 && strings.HasPrefix(after, "id") {
				session, named = d.plainSession(before, after[2:]), true
			}
		}
		for i := indexFrom(text, 1, 'c'); i >= 0; i = indexFrom(text, i+1, 'c') {
			eventful = eventful || text[i-1] == 'e' && assigns(text[i+1:], 0)
		}
	}
	if named && session == 0 {
		session = d.Read().Session
	}
	return session, eventful
}

// indexFrom returns the first index of c in s that is not below from, or -1.
func indexFrom(s string, from int, c byte) int {
	if from < len(s) {
		if i := strings.IndexByte(s[from:], c); i >= 0 {
			return from + i
		}
	}
	return -1
}

// assigns reports whether the text after a key, percent-encoded or not, has a value that does not begin with but.
func assigns(text string, but byte) bool {
	return len(text) > 1 && text[0] == '=' && text[1] != but || len(text) > 3 && text[:2] == "%3" && text[3] != but
}

// plainSession returns the hash of a sid that is spelt as players spell it, given the texts before and after its key.
// For any other it returns 0.
func (d *Data) plainSession(before, after string) uint64 {
	comma, opens, closes := ",", `="`, `"`
	if d.escaped {
		comma, opens, closes = "%2C", "%3D%22", "%22"
	}
	value, ok := strings.CutPrefix(after, opens)
	if !ok || before != "" && !strings.HasSuffix(before, comma) {
		return 0
	}
	n := strings.IndexByte(value, closes[0])
	if n <= 0 || n > maxSession || !strings.HasPrefix(value[n:], closes) {
		return 0
	}
	if id := value[:n]; strings.IndexByte(id, '\\') < 0 && strings.IndexByte(id, '+') < 0 {
		return xxhash.Sum64String(id)
	}
	return 0
}
