package headroom

import (
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

// An operator is not promised an edge that would stand idle beside a full one, and weir status names it.
func TestOnlyEdgesThatViewersComeToAreCounted(t *testing.T) {
	// The name leads to e1, which redirects to e2. cause is why e2 is left out.
	f := func(cause string, warns bool, change func(first, second *api.EdgeEntry, intake *api.Intake)) {
		t.Helper()
		s := newService(t, "", "")
		s.edge(2).Entry.Leads = ""
		change(s.edge(1).Entry, s.edge(2).Entry, s.Members[1].Intake)
		if got := Unused(s.Machines, s.Members); (len(got) > 0) != warns || warns && !strings.Contains(got[0].Text, "e2, since "+cause) {
			t.Errorf("%s: weir status says %q", cause, got.Texts())
		}
		if cause == "" {
			s.carries(2 * 4139)
			return
		}
		s.carries(4140)
		if h := s.judge(5000); !strings.Contains(h.Answer, "That is without e2") || !strings.Contains(h.Findings[3].Found, cause) {
			t.Errorf("want %q: %+v", cause, h)
		}
	}
	type entry = *api.EdgeEntry
	const fails = "redirects by https do not work"
	f("", false, func(_, _ entry, _ *api.Intake) {})
	f(fails, true, func(_, _ entry, i *api.Intake) { i.URLs = []string{"http://e2"} })
	f(fails, true, func(_, b entry, i *api.Intake) { b.Leads, *i = api.LeadsHere, api.Intake{CutOff: true} })
	f(fails, true, func(_, b entry, i *api.Intake) { b.Name, b.Leads, i.URLs = "e2.example.com", api.LeadsHere, nil })
	f("", false, func(_, b entry, i *api.Intake) { b.Leads, b.Redirects, i.URLs = api.LeadsHere, false, nil })
	f("", false, func(_, b entry, i *api.Intake) { b.Balanced, i.URLs = true, nil })
	f("there is no certificate", false, func(_, b entry, _ *api.Intake) { b.Leads = api.LeadsToNoCertificate })
	f("redirects lead to a private address", true, func(_, _ entry, i *api.Intake) { i.URLs = []string{"https://10.0.0.2"} })
	f("", false, func(a, _ entry, i *api.Intake) { a.Public, i.URLs = false, []string{"https://10.0.0.2"} })

	f("the node that was asked has not checked", false, func(_, _ entry, i *api.Intake) { *i = api.Intake{Unchecked: true} })

	const off = "tv.example.com does not lead there, and redirects are off"
	f(off, false, func(_, b entry, _ *api.Intake) { b.Redirects = false })
	f(off, true, func(a, _ entry, _ *api.Intake) { a.Redirects = false })

	const unknown = "weir cannot see where viewers go"
	f(unknown, false, func(a, _ entry, _ *api.Intake) { a.Leads = api.LeadsToProxy })
	f(unknown, false, func(a, _ entry, _ *api.Intake) { a.Leads = "" })
	f("", false, func(a, b entry, _ *api.Intake) { a.Leads, a.Balanced, b.Balanced = "", true, true })

	withoutName := api.EdgeEntry{Leads: api.LeadsHere, Redirects: true}
	f("redirects by http do not work", false, func(a, b entry, _ *api.Intake) { *a, *b = withoutName, withoutName })
}

// After a scale-in, or during a restart, an origin still has the report of an edge that has left its cluster.
func TestAnEdgeThatHasLeftIsNoProblem(t *testing.T) {
	s := newService(t, "", "")
	s.edge(2).Entry.Leads = ""
	if got := Unused(s.Machines, s.Members[:1]); got != nil {
		t.Errorf("weir status says %q", got.Texts())
	}
}

func TestTheEdgeWhereAllViewersStartIsNamed(t *testing.T) {
	s := newService(t, "ams", "fra")
	s.edge(2).Entry = nil // it has just started
	s.finds(1, "edges note", "lead only to e1")
	s.edge(1).Draining = true // it still redirects
	s.carries(4140)
}

func TestAnAutoscaledEdgeLeavesPlaylistsAndEndlessStreamsToLastingOnes(t *testing.T) {
	s := newService(t, "", "")
	s.edge(2).Entry.Leads, s.Members[1].Intake.SegmentsOnly = "", true
	s.carries(4139 + 3186)
	s.q.MPEGTS, s.q.BitRate = new(1.0), 5e6
	s.finds(5000, "room note", "860 viewers of endless MPEG-TS", "e2")
}

// DNS sends a small edge as many viewers as a large one.
func TestWithoutRedirectsTheSmallestEdgeFillsFirst(t *testing.T) {
	s := newService(t, "", "")
	s.edge(2).Uplink *= 2
	s.carries(3*4140 - 2)
	s.edge(1).Entry.Redirects, s.edge(2).Entry.Redirects = false, false
	s.carries(2 * 4139)
	s.finds(1, "edges note", "like the smallest edge", "e2")
}
