package manual

import (
	"errors"
	"strings"
	"testing"
)

func TestCapAChannelAndLiftTheCap(t *testing.T) {
	On(t, "docs/quality.md", func(m *Machine) {
		const ready = "http://127.0.0.1:9180/-/ready"
		m.greeted(m.Start("weir serve --public"))
		m.refuses("weir settings set quality.caps=news", "as in news:720p")
		m.refuses("weir settings set quality.min_height=high", "as in 720p")
		m.Run(m.Block("sh", "settings set"))
		m.answers(ready, 200, "news at 720p")
		m.Run(m.Block("sh", "settings unset"))
		m.Eventually("the warning ends", func() error {
			if _, body := m.Fetch(ready); strings.Contains(body, "capped") {
				return errors.New(body)
			}
			return nil
		})
	})
}
