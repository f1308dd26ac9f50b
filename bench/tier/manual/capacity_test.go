package manual

import (
	"regexp"
	"strings"
	"testing"
)

// The table has what the page's own sum gives.
func TestCapacity(t *testing.T) {
	On(t, "docs/capacity.md", func(m *Machine) {
		sum := m.Block("sh", "awk")
		m.Contains(m.Run(sum), "3220 viewers per edge, 16 edges")
		rows := regexp.MustCompile(`(?m)^\| (\d+) \| (\d+) \| (\d+) \| (\d+) \| (\d+) \|`).FindAllStringSubmatch(strings.ReplaceAll(m.Page.Text, ",", ""), -1)
		if len(rows) != 3 {
			m.Fatalf("%d rows", len(rows))
		}
		for _, row := range rows {
			for i, viewers := range []string{"50000", "500000", "1000000"} {
				out := m.Sh(strings.NewReplacer("viewers=50000", "viewers="+viewers, "gbit=25", "gbit="+row[1]).Replace(sum.Text))
				m.Contains(out, row[2]+" viewers per edge, "+row[3+i]+" edges")
			}
		}
	})
}

func TestARehearsalAndALoadTest(t *testing.T) {
	On(t, "docs/load-test.md", func(m *Machine) {
		m.Serve(Use(m, "docs/capacity.md", "yaml", "bandwidth:"), m.Studio())
		m.Channel("news")
		m.Contains(m.Run(m.Block("sh", "weir bench viewers --count")), "50 ")
		m.Contains(m.Run(m.Block("sh", "weir bench viewers news")), "20, of whom 20 have played")
		m.Contains(m.Run(m.Block("sh", "weir bench viewers --clean")), "There are no test subscribers.")
	})
}
