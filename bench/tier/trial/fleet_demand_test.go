package trial

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/fixture/testport"
	"weir/internal/protocol/api"
)

// A pair has the channels, and a third origin passes requests on to it. The target duration is so long that only reports of
// viewers free the connection in time.
func TestAViewerChangesChannelsOnTheLastConnectionOfAFleetsPair(t *testing.T) {
	story(t)
	f := newFleet(t)
	key, port := filepath.Join(t.TempDir(), "peer.key"), testport.Loopback(t, 2)
	if err := os.WriteFile(key, []byte(strings.Repeat("3f9c1b7e5a2d48f6", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	const limit = "encoder: {source_hosts: [{host: 127.0.0.1, connections: 1}]}\n"
	receiver := f.join("origin", "o1", "", limit)
	a, b := port(), port()
	for name, own := range map[string]string{"p1": a, "p2": b} {
		f.join("origin", name, "pair: studio", limit+fmt.Sprintf("peer: {listen: %s, origins: [%s, %s], key_file: %s}\n", own, a, b, key))
	}
	f.awaitNodes(3)
	names := []string{"one", "two", "three", "unseen"}
	for _, name := range names {
		f.add(receiver, name, map[string]any{"on_demand": true, "pair": true, "target_duration": "10s"})
	}
	f.startEdge()
	tune := func(at *node, channel string, want int) io.Closer {
		t.Helper()
		resp, err := http.Get(at.view + "/live/" + channel + "/index.ts")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = resp.Body.Close() })
		if resp.StatusCode != want {
			text, _ := io.ReadAll(io.LimitReader(resp.Body, 200))
			t.Fatalf("channel %s: %s %q, want %d", channel, resp.Status, text, want)
		}
		return resp.Body
	}
	_ = tune(f.edge, "one", http.StatusOK).Close()
	_ = tune(receiver.node, "two", http.StatusOK).Close()
	tune(f.edge, "three", http.StatusOK)
	tune(f.edge, "one", http.StatusServiceUnavailable)

	result, err := receiver.api.ChangeChannels(t.Context(), api.ChannelBatch{Channels: names, Remove: true})
	if err != nil || result.Done != len(names) {
		t.Fatalf("%+v, %v", result, err)
	}
	receiver.until("the channel that played is removed at its origin", func() bool {
		c, _ := receiver.api.Channel(t.Context(), "three")
		return c.State == api.Removed
	})
}
