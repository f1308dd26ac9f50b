package pair

import (
	"encoding/json"
	"time"
)

// Pause makes the Link believe that its process has not run for d, which a fake clock cannot do.
func (l *Link) Pause(d time.Duration) { l.pulse.Store(new(time.Now().Add(-d))) }

// ShiftUpdate moves all dates in the body of an update. shift does that for JSON.
func ShiftUpdate(body []byte, by time.Duration, shift func(string, time.Duration) string) []byte {
	var u Update
	in, out := codec{reads: true, buf: body}, codec{}
	record(&in, &u, updateFields)
	dated := []any{u.Channel, u.Ranges, u.Bridge}
	for _, r := range u.Renditions {
		dated = append(dated, r.State)
	}
	for s := range u.segments() {
		dated = append(dated, &s.Date, s.Tags)
	}
	text, err := json.Marshal(dated)
	if err != nil || in.err != nil || json.Unmarshal([]byte(shift(string(text), by)), &dated) != nil {
		panic("BUG: the update cannot be read")
	}
	record(&out, &u, updateFields)
	return append(out.buf, in.buf...)
}
