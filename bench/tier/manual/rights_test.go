package manual

import "testing"

func TestSetTheRightsOfTitles(t *testing.T) {
	On(t, "docs/rights.md", func(m *Machine) {
		servePublic(m)
		m.Eventually("a package", func() error {
			out, _ := m.Try("weir packages add sport --all")
			return missingFrom(out, "everything")
		})
		m.Contains(m.Run(m.Block("sh", "weir rights list")), "AT,CH,DE", "trailer", "countries")
		said, _ := m.Try("weir rights set --channel news --countries DE 2>&1")
		m.Contains(said, "set edge.tokens.countries_file")
		m.Check("origin", m.Block("yaml", "rights:"))
	})
}
