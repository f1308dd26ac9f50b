package subscriber

import (
	"strconv"
	"strings"
	"time"
)

// PassMemory is for how long after its end a pass is still shown, and named as the reason of a refusal.
const PassMemory = 30 * 24 * time.Hour

// A Pass is a package that a subscriber has until some time, whatever their expiry is.
//
// It stands among their packages as NAME@END, in the store and in the feed. No package can have such a name.
type Pass struct {
	Package string
	Ends    int64 // Unix seconds
}

// ParsePass reads an item of [Subscriber.Packages]. It accepts only what [Pass.Item] returns.
func ParsePass(item string) (_ Pass, ok bool) {
	name, digits, _ := strings.Cut(item, "@")
	if name == "" || digits == "" || digits[0] < '1' {
		return Pass{}, false
	}
	ends, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return Pass{}, false
	}
	return Pass{name, ends}, true
}

// Item returns the pass as an item of [Subscriber.Packages].
func (p Pass) Item() string { return p.Package + "@" + strconv.FormatInt(p.Ends, 10) }

// Ended reports whether the pass has run out.
func (p Pass) Ended(now time.Time) bool { return now.Unix() >= p.Ends }

// Forgotten reports whether it has done so more than [PassMemory] ago.
func (p Pass) Forgotten(now time.Time) bool { return p.Ended(now.Add(-PassMemory)) }
