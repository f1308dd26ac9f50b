package transcoding

import (
	"testing"

	"weir/node/config"
)

// In a container of 2 GiB on a large machine, adding a film must not kill the origin with its live channels.
func TestVideoWorkersFitIntoTheMemoryLimit(t *testing.T) {
	f := func(want int, memory config.Size, change func(c *config.Origin)) {
		t.Helper()
		c := config.DefaultOrigin()
		change(c)
		if got := VideoWorkers(c, 16, int64(memory)); got != want {
			t.Errorf("%d workers in %v, want %d", got, memory, want)
		}
	}
	usual := func(*config.Origin) {}
	f(1, 512*config.MiB, usual)
	f(1, 2*config.GiB, usual)
	f(8, 9*config.GiB, usual)
	f(16, 64*config.GiB, usual)
	f(16, 0, usual)
	f(3, 9*config.GiB, func(c *config.Origin) { c.Store.Memory = 6 * config.GiB })
	f(2, 9*config.GiB, func(c *config.Origin) { c.VOD.Ladder = []string{"2160p", "720p"} })
	f(20, 2*config.GiB, func(c *config.Origin) { c.VOD.Workers = 20 })
}
