package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/node/config"
)

// An event of the config file gets extra time twice. Apps learn it, and it outlasts a restart, but not another end in the file.
func TestAnEventOfTheConfigFileGetsExtraTime(t *testing.T) {
	c := operatedConfig(t)
	c.Catalog.Serve = true
	end := time.Now().Add(2 * time.Hour).Truncate(time.Second)
	plan := func(end time.Time) {
		final := c.Channels.Defaults
		final.Input, final.Start, final.End = []string{"test"}, end.Add(-time.Hour).Format(time.RFC3339), end.Format(time.RFC3339)
		c.Channels.Named = map[string]config.Channel{"final": final, "news": c.Channels.Defaults}
	}
	run := func(name string, want time.Time, bodies ...string) {
		t.Run(name, func(t *testing.T) {
			n := startOrigin(t, c)
			url := "http://" + n.Addrs().Admin + api.ChannelsPath
			var got api.Channel
			for _, body := range bodies {
				if code := say(t, "POST", url+"/final/extend", adminToken, body, &got); code != 200 {
					t.Fatalf("%q: status %d", body, code)
				}
			}
			say(t, "GET", url+"/final", adminToken, "", &got)
			if !got.Encoder.Event.End.Equal(want) {
				t.Errorf("it ends at %v, want %v", got.Encoder.Event.End, want)
			}
			eventually(t, "the end in the lineup", func() bool {
				_, text := ask(t, "GET", "http://"+n.Addrs().Viewers+"/catalog/lineup.json")
				return strings.Contains(text, fmt.Sprintf(`"end":%d`, want.Unix()))
			})
			var refusal api.Error
			say(t, "POST", url+"/news/extend", adminToken, "{}", &refusal)
			if refusal.Reason != "no_end" {
				t.Errorf("a channel without an end: %+v", refusal)
			}
		})
	}
	plan(end)
	run("extended", end.Add(20*time.Minute), "{}", `{"by": 300}`)
	run("restarted", end.Add(20*time.Minute))
	plan(end.Add(time.Minute))
	run("moved", end.Add(time.Minute))
}
