package node

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// One origin of a pair pushes a scheduled channel, and the other one when that has stopped.
func TestOneOriginOfAPairPushesAnOutput(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	a, b := newPairSites(t)
	a.storeClip("clip", 2)
	for _, s := range []*pairSite{a, b} {
		s.operatedInPair(fmt.Sprintf("channels: {tv: {schedule: [clip], segment_duration: 2s, outputs: 'udp://%s'}}", target.LocalAddr()))
	}
	pushes := func(s *pairSite) bool {
		c, err := s.Channel(t.Context(), "tv")
		return err == nil && len(c.Outputs) == 1 && c.Outputs[0].State != api.Elsewhere
	}
	b.becomes("in_sync")
	a.becomes("in_sync")
	eventually(t, "only one origin pushes", func() bool { return pushes(a) != pushes(b) })
	if pushes(b) {
		a, b = b, a
	}
	a.halt()
	eventually(t, "the other origin pushes", func() bool { return pushes(b) })
}

// The API shows no key, and keeps the key of an output that is sent back as it was shown.
func TestAnOutputKeepsItsKeyInTheAPI(t *testing.T) {
	t.Parallel()
	s := loneSite(t)
	s.operated()
	put := func(outputs ...string) error {
		_, err := s.Define(t.Context(), "news", api.Settings{"input": []string{}, "outputs": outputs})
		return err
	}
	if err := put("rtmp://127.0.0.1:1/app/s3cret"); err != nil {
		t.Fatal(err)
	}
	if err := put("udp://127.0.0.1:1", "rtmp://127.0.0.1:1/app/***"); err != nil {
		t.Fatal(err)
	}
	d, err := s.Definition(t.Context(), "news")
	if shown := fmt.Sprint(d.Settings["outputs"]); err != nil || shown != "[udp://127.0.0.1:1 rtmp://127.0.0.1:1/app/***]" {
		t.Errorf("%s, %v", shown, err)
	}
	if err := put("rtmp://127.0.0.1:2/app/***"); err == nil || !strings.Contains(err.Error(), "outputs[0]") {
		t.Errorf("the key has gone to another server: %v", err)
	}
}
