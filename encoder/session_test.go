package encoder

import (
	"io"
	"testing"
	"time"
)

// A publisher's uplink is down when a reload restarts its channel. Viewers of the backup do not wait until that
// connection times out.
func TestAStalledPublisherDoesNotDelayAReload(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel("publish", "copy"))
	stream, uplink := io.Pipe()
	defer uplink.Close()
	taken := make(chan error, 1)
	go func() { taken <- h.e.Take(t.Context(), "c", "studio", stream) }()
	_, _ = uplink.Write(nil) // returns when the channel reads
	h.set(h.channel("publish", "90p"))
	select {
	case <-taken:
	case <-time.After(soon):
		t.Error("the old channel still waits for its publisher")
	}
}
