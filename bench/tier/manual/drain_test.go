package manual

import (
	"net/http"
	"testing"
)

// An operator drains an empty edge, which returns at once, and puts it back.
func TestAnEdgeIsDrainedAndPutBack(t *testing.T) {
	On(t, "docs/drain.md", func(m *Machine) {
		m.Serve(m.Block("yaml", "wait:"), "public: true")
		m.Contains(m.Run(m.Block("sh", "weir cluster drain")), "has no viewers left", "is undrained")
		wantStatus(m, "http://127.0.0.1:9180/-/ready", http.StatusOK)
	})
}

// An edge that has joined by the page's invitation leaves by itself, as in a lifecycle hook.
func TestAnAutoscaledEdgeJoinsAndLeaves(t *testing.T) {
	On(t, "docs/autoscaling.md", func(m *Machine) {
		m.Serve("public: true")
		edge := m.joins("edge2", m.Run(m.Block("sh", "--reusable")))
		m.succeedsSoon("weir cluster status --check && weir cluster status | grep edge2")
		m.Host("edge2").Sh("WEIR_STATE=/var/lib/edge2 weir leave --yes --wait 55m")
		m.leaves(edge)
	})
}
