package manual

import (
	"errors"
	"strings"
	"testing"
)

// The page's answer is the one that such a machine gives.
func TestBeforeABigEvent(t *testing.T) {
	On(t, "docs/big-event.md", func(m *Machine) {
		m.Serve("edge: {overload: {bandwidth: 1150MB}}")
		m.Eventually("the event is added", func() error {
			if out, code := m.Try("weir channel add final --input publish --ladder 1080p --start 2099-05-25T19:00:00Z --end 2099-05-25T21:00:00Z"); code != 0 {
				return errors.New(out)
			}
			return nil
		})
		m.Get("http://127.0.0.1:9180/-/ready")
		answer, _, _ := strings.Cut(m.Run(m.Block("sh", "weir doctor")), "\n")
		m.Contains(m.Page.Text, "```text\n"+answer+"\n```")
		if out, code := m.Try("weir doctor --channel final --viewers 500,000"); code != 1 || !strings.HasPrefix(out, "No: ") {
			m.Errorf("exit code %d: %s", code, out)
		}
	})
}
