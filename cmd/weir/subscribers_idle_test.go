package main

import (
	"encoding/json"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// Of two customers one watches. The operator finds the other, also on a machine that was restored from a backup.
func TestTheLastPlaybackIsListedBackedUpAndErased(t *testing.T) {
	tier.Long(t)
	m := startWithNews(t)
	subscriber := func(args ...string) (s api.Subscriber) {
		m.must(json.Unmarshal([]byte(m.do(append(args, "--json")...)), &s))
		return s
	}
	ann := subscriber("subscribers", "add", "ann")
	m.do("subscribers", "add", "bob")
	_, code, _ := strings.Cut(ann.Link, "/s/")
	m.until("last playback", func() string {
		for _, name := range segmentLines.FindAllString(m.get("viewers", "/s/"+code+newsFolder+"steady.m3u8"), -1) {
			m.get("viewers", "/s/"+code+newsFolder+name)
		}
		return m.do("subscribers", "show", "ann")
	})
	m.says("ago)", "subscribers", "list", "ann")
	m.says("bob", "subscribers", "list", "--idle", "1s")
	m.says("playbacks are known only since", "subscribers", "list", "--idle", "30d")
	for _, idle := range []string{"", "30", "0s", "-1d"} {
		m.says("must be a duration above 0", "subscribers", "list", "--idle="+idle)
	}

	m.stop()
	backup := t.TempDir()
	m.do("backup", backup)
	m = newMember(t)
	m.do("restore", backup)
	m.start("serve")
	if s := subscriber("subscribers", "show", "ann"); s.LastPlayback.IsZero() || s.Version != ann.Version {
		t.Errorf("after a restore: %+v", s)
	}

	m.do("settings", "set", "activity.keep=false")
	m.says("playbacks are not kept", "subscribers", "list", "--idle", "1s")
	if s := subscriber("subscribers", "show", "ann"); !s.LastPlayback.IsZero() {
		t.Errorf("after it was turned off: %+v", s)
	}
}
