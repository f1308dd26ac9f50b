package manual

import "testing"

func TestReplaceASecret(t *testing.T) {
	On(t, "docs/secrets.md", func(m *Machine) {
		m.Start("weir serve")
		m.Contains(m.Run(m.Block("sh", "weir secret replace pull")), "pull.key", "links.pem", "subscribers.secret", " until ")
		m.Contains(m.Run(m.Block("sh", "weir secret end")), "links.pem")
	})
}
