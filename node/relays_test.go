package node

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// Neither a child nor a viewer abroad gets a channel under another name, however its media go there.
func TestARelayByXtreamOrByARestreamHasTheLimitsOfItsSource(t *testing.T) {
	t.Parallel()
	c := profilesOrigin(t)
	c.Ingest.RequireKey, c.Ingest.RTMP = true, "127.0.0.1:0"
	o := newOperator(t, c)
	listed := func(name string) lineup.Entry {
		resp, err := http.Get("http://" + o.Addrs().Viewers + lineup.Path)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body) // a part of it is no lineup
		l, err := lineup.Parse(text, nil)
		if err != nil || l.Find("/live/"+name+"/") == nil {
			return lineup.Entry{}
		}
		return *l.Find("/live/" + name + "/")
	}
	define := func(name, settings string) {
		o.sends(fmt.Sprintf(`PUT channels/%s/encoder {"on_air": false, %s}`, name, settings))
	}
	key, err := o.AddPublisher(t.Context(), api.PublisherRequest{Name: "loop", Channels: []string{"pushed"}})
	if err != nil {
		t.Fatal(err)
	}
	define("night", fmt.Sprintf(`"input": "test", "adult": true, "outputs": ["rtmp://127.0.0.1:9/live/%s", "udp://127.0.0.1:9", "srt://127.0.0.1:9"]`, key.Secret))
	define("late", `"input": "test", "adult": true, "stream_id": 7`)
	o.sends(`PUT rights/channels/night {"countries": ["DE"]}`, `PUT rights/channels/late {"countries": ["DE"]}`)
	eventually(t, "the ID", func() bool { return listed("night").ID != 0 })
	relays := map[string]string{"pushed": "publish", "unicast": "udp://@:9", "listener": "srt://:9", "set": "http://127.0.0.1:9/ann/secret/7",
		"chosen": fmt.Sprintf("http://127.0.0.1:9/live/ann/secret/%d.ts", listed("night").ID)}
	for name, input := range relays {
		define(name, fmt.Sprintf(`"input": %q`, input))
	}
	define("other", `"input": "udp://@:10"`)
	isLimited := func(name string) bool {
		return strings.Contains(o.sends("GET rights/channels/"+name), "countries:[DE]")
	}
	for name := range relays {
		eventually(t, "the limits of "+name, func() bool { return listed(name).Adult && isLimited(name) })
	}
	if listed("other").Adult || isLimited("other") {
		t.Error("a channel with another port is limited")
	}
}
