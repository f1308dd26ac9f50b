package channels

import (
	"testing"
	"time"

	"weir/encoder"
	"weir/node/config"
)

// A copied channel is not decoded unless its operator asks for that, and neither is one without a second input,
// unless another encoder can take over: then its faults are only reported.
func TestFaultsAreDetectedWhereThatIsOfUse(t *testing.T) {
	cfg := config.DefaultOrigin()
	var reported encoder.Faults
	f := func(ladder, black string, want encoder.Faults, inputs ...string) {
		t.Helper()
		c := cfg.Channels.Defaults
		c.Input, c.Ladder, c.Black = inputs, []string{ladder}, black
		if x, err := EncoderChannel(cfg, "news", &c); err != nil || x.Faults != want || x.Reported != reported {
			t.Errorf("%+v, reported %+v, %v; want %+v, reported %+v", x.Faults, x.Reported, err, want, reported)
		}
	}
	usual := encoder.Faults{Black: 10 * time.Second, Frozen: 30 * time.Second, Silent: 30 * time.Second}
	f("720p", "auto", usual, "publish", "slate")
	f("720p", "auto", encoder.Faults{}, "publish")
	f("copy", "auto", encoder.Faults{}, "publish", "slate")
	f("copy", "3s", encoder.Faults{Black: 3 * time.Second}, "publish", "slate")
	for _, another := range []func(){
		func() { cfg.Encoder.Name = "a" },
		func() { cfg.Peer.Origins = []string{"origin2:8082"} },
		func() { cfg.Channels.Defaults.Encoders = []string{"a", "b"} },
	} {
		cfg = config.DefaultOrigin()
		another()
		reported = encoder.Faults{}
		f("720p", "auto", usual, "publish", "slate")
		reported = usual
		f("720p", "auto", encoder.Faults{}, "publish")
		f("copy", "auto", encoder.Faults{}, "publish", "slate")
		reported.Black = 0
		f("copy", "off", encoder.Faults{}, "publish")
		f("copy", "3s", encoder.Faults{Black: 3 * time.Second}, "publish", "slate")
	}
}

// Only limits that the operator has set let the slate hide a programme whose video or audio goes on.
func TestLimitsThatNobodyHasSetAreAssumed(t *testing.T) {
	cfg := config.DefaultOrigin()
	c := cfg.Channels.Defaults
	c.Input, c.Ladder, c.Black = []string{"publish", "slate"}, []string{"720p"}, "10s"
	want := encoder.Faults{Frozen: 30 * time.Second, Silent: 30 * time.Second}
	if x, err := EncoderChannel(cfg, "news", &c); err != nil || x.Assumed != want {
		t.Errorf("%+v, %v; want %+v", x.Assumed, err, want)
	}
}

// A recording is cut from the DVR, so it needs the input without a viewer.
func TestAnOnDemandChannelWithDVRStaysOpen(t *testing.T) {
	cfg := config.DefaultOrigin()
	c := cfg.Channels.Defaults
	c.Input, c.OnDemand = []string{"test"}, true
	for dvr, want := range map[time.Duration]time.Duration{0: c.Linger, time.Hour: 0} {
		c.DVR = dvr
		if x, err := EncoderChannel(cfg, "c", &c); err != nil || x.Linger != want {
			t.Errorf("dvr %v: it lingers for %v, %v", dvr, x.Linger, err)
		}
	}
}
