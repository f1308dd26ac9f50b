package wire

import (
	"slices"
	"testing"

	"golang.org/x/net/http2"

	"weir/bench/tier"
)

const blockingReload = "?_HLS_msn=7&_HLS_part=1"

// inBothForms runs a test with the query of a steady viewer, and with that of one in low latency.
func inBothForms(t *testing.T, test func(t *testing.T, query string)) {
	t.Parallel()
	for name, query := range map[string]string{"steady": "", "low latency": blockingReload} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, query)
		})
	}
}

// A steady viewer is sent much at once. When they change to low latency on the same connection, their first playlist waits
// for that, and the next ones only for a short queue. So does what follows a segment that they have given up.
func TestTheQueueFollowsTheViewersForm(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const short, long = 280 << 10, 3 << 19 // with the 128 KiB that the client's kernel holds
	f := func(name string, change func(p *slowPlayer)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newSlowPlayer(t, map[string]int{"/3": 32 << 20, "/1": 1}, 1<<30, 0)
			stream := uint32(3)
			// ahead returns how many bytes of the segment come before each of some playlists.
			ahead := func() (bytes []int) {
				for i := range 5 {
					asked := p.until(p.sum(1)+(i+1)*100<<10, 1) // at different moments between two writes
					stream += 2
					p.ask("/1", stream)
					p.until(1, stream)
					bytes = append(bytes, p.sum(1)-asked)
				}
				return bytes
			}
			p.ask("/3", 1)
			p.until(2<<20, 1)
			p.ask("/3", 3) // it waits for its turn
			if got := ahead(); slices.Max(got) < short || slices.Min(got) > long {
				t.Errorf("a steady viewer's playlists waited for %v bytes", got)
			}
			change(p)
			got := ahead()
			slices.Sort(got)
			if got[len(got)/2] > short {
				t.Errorf("afterwards the playlists waited for %v bytes", got)
			}
		})
	}
	f("blocking reloads", func(p *slowPlayer) { p.query = blockingReload })
	f("growing segments of DASH", func(p *slowPlayer) { p.query = "?growing" })
	f("a cancelled segment", func(p *slowPlayer) {
		if err := p.do(func(fr *http2.Framer) error { return fr.WriteRSTStream(3, http2.ErrCodeCancel) }); err != nil {
			p.t.Fatal(err)
		}
	})
}

// A viewer whose line collapses takes longer than WriteStall for what the kernel has. They are above the minimum rate all
// the time, and keep their segment, also if they change to low latency just then.
func TestALineThatCollapsesKeepsItsStream(t *testing.T) {
	tier.Long(t)
	inBothForms(t, func(t *testing.T, query string) {
		p := newSlowPlayer(t, map[string]int{"/3": 32 << 20, "/1": 1}, 1<<30, 8<<10)
		p.ask("/3", 1)
		before := p.until(4<<20, 1)
		p.query = query
		p.ask("/1", 3)
		p.line.rate.Store(200 << 10)
		p.until(before+7<<18, 1)
	})
}

// The same holds on a line that was too fast for a lead, where a player gives up its segment and requests a smaller one.
func TestAFastLineThatCollapsesGetsTheNextSegment(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := newSlowPlayer(t, map[string]int{"/3": 64 << 20, "/1": 64 << 10}, 1<<30, 8<<10)
	p.line.rate.Store(40e6)
	p.ask("/3", 1)
	before := p.until(16<<20, 1)
	p.line.rate.Store(140 << 10)
	p.until(before+32<<10, 1)
	if err := p.do(func(fr *http2.Framer) error { return fr.WriteRSTStream(1, http2.ErrCodeCancel) }); err != nil {
		t.Fatal(err)
	}
	p.ask("/1", 3)
	p.until(64<<10, 3)
}
