package subscriber

import "strings"

// The name and the note of a test subscriber of `weir bench viewers` start with these. One of the two alone marks nobody.
const (
	RehearsalName = "weir-rehearsal-"
	RehearsalNote = "Test subscriber of weir bench viewers"
)

// IsRehearsal reports whether an edge takes a subscriber for a test subscriber. It does not have their note, so they need
// an expiry and the whole form of the name, as in weir-rehearsal-1-0000001. Origins give no customer such a name.
func (s *Subscriber) IsRehearsal() bool {
	numbers, ok := strings.CutPrefix(s.Name, RehearsalName)
	return ok && s.Expires != 0 && numbers != "" && strings.Trim(numbers, "0123456789-") == ""
}
