package node

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// An operator has the API of an origin with a channel "c".
type operator struct {
	*api.Client
	*running
	t *testing.T
}

func newOperator(t *testing.T, cfg *config.Origin) operator {
	t.Helper()
	tier.Need(t, "ffmpeg")
	cfg.Admin.Token, cfg.Encoder.Hardware = adminToken, "off"
	n := startOrigin(t, cfg)
	client, err := api.New(api.Options{URL: "http://" + n.Addrs().Admin, Token: adminToken, Kind: "origin"})
	if err != nil {
		t.Fatal(err)
	}
	return operator{client, n, t}
}

// states returns the states of a channel and of its encoder.
func states(c api.Channel) string {
	if c.Encoder == nil {
		return c.State
	}
	return c.State + ", " + c.Encoder.State
}

// sees waits until the channel has these states.
func (o operator) sees(want string) {
	o.t.Helper()
	eventually(o.t, want, func() bool { c, err := o.Channel(o.t.Context(), "c"); return err == nil && states(c) == want })
}

// findsFFmpeg waits until the encoder runs the channels.
func (o operator) findsFFmpeg() {
	o.t.Helper()
	eventually(o.t, "FFmpeg is found", func() bool { return o.origin.Components().Transcoder.Encoder() != nil })
}

// does changes the channel, and checks the states in the response.
func (o operator) does(change func(context.Context, string) (api.Channel, error), want string) {
	o.t.Helper()
	if c, err := change(o.t.Context(), "c"); err != nil || states(c) != want {
		o.t.Fatalf("%s, %v; want %s", states(c), err, want)
	}
}

// publishes has FFmpeg push the channel by RTMP. The channel that it returns is closed when FFmpeg has exited.
func (o operator) publishes(key string) <-chan struct{} {
	o.t.Helper()
	args := strings.Fields("-nostdin -re -f lavfi -i testsrc2=size=160x90 -c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -g 25 -f flv")
	cmd := exec.CommandContext(o.t.Context(), "ffmpeg", append(args, "rtmp://"+o.Addrs().RTMP+"/live/"+key)...)
	if err := cmd.Start(); err != nil {
		o.t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	o.t.Cleanup(func() { <-exited })
	return exited
}

// disconnects waits until a publisher has exited.
func (o operator) disconnects(publisher <-chan struct{}) {
	o.t.Helper()
	select {
	case <-publisher:
	case <-time.After(ample):
		o.t.Fatal("the publisher stays connected")
	}
}

// An operator who ends a channel that weir encodes ends its FFmpeg too, also over a restart, and both go on when it is
// resumed.
func TestAnEndedChannelIsNotEncoded(t *testing.T) {
	tier.Long(t)
	cfg := originConfig()
	cfg.Store.Dir = t.TempDir()
	c := cfg.Channels.Defaults
	c.Input, c.Ladder = []string{"test:160x90"}, []string{"copy"}
	cfg.Channels.Named = map[string]config.Channel{"c": c}
	o := newOperator(t, cfg)
	o.sees("live, on_air")
	eventually(t, "a segment to record", func() bool { c, _ := o.Channel(t.Context(), "c"); return c.TargetDuration > 0 })
	o.does(o.End, "ended, stopped")
	o.stop()
	_ = o.wait(t) // its cleanup reports the error

	o = newOperator(t, cfg)
	o.findsFFmpeg()
	o.sees("ended, stopped")
	if _, err := o.Start(t.Context(), "c"); err == nil || !strings.Contains(err.Error(), "weir channel resume c") {
		t.Errorf("start of an ended channel: %v", err)
	}
	if _, err := o.Resume(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	o.sees("live, on_air")
}

// OBS has created a channel. An operator who stops, ends or removes it disconnects OBS, and no FFmpeg goes on encoding
// what the origin would refuse.
func TestOperatorsControlChannelsThatPublishersCreated(t *testing.T) {
	tier.Long(t)
	cfg := originConfig()
	cfg.Ingest.RTMP = "127.0.0.1:0"
	o := newOperator(t, cfg)
	obs := o.publishes("c")
	o.sees("live, on_air")
	o.does(o.Stop, "live, stopped")
	o.disconnects(obs)
	o.does(o.Start, "live")

	obs = o.publishes("c")
	o.sees("live, on_air")
	o.does(o.End, "ended")
	o.disconnects(obs)
	o.disconnects(o.publishes("c"))
	o.does(o.Resume, "live")

	obs = o.publishes("c")
	o.sees("live, on_air")
	o.does(o.Remove, "removed")
	o.disconnects(obs)
	if !strings.Contains(o.log.String(), "weir channel resume c") {
		t.Error("the log does not say why the publisher of an ended channel is refused")
	}
}

// OBS has the wrong key. The log and the channel's status name the channel and the file, and not what OBS sent.
func TestAWrongKeyShowsInItsChannel(t *testing.T) {
	tier.Long(t)
	cfg := originConfig()
	cfg.Ingest.RTMP = "127.0.0.1:0"
	cfg.Ingest.Publishers = []config.Publisher{{Name: "studio", Secret: "the-right-secret"}}
	c := cfg.Channels.Defaults
	c.Input = []string{"publish"}
	cfg.Channels.Named = map[string]config.Channel{"c": c}
	o := newOperator(t, cfg)
	o.findsFFmpeg()
	o.disconnects(o.publishes("c?key=a-wrong-secret"))
	o.disconnects(o.publishes("the-right-secret?key=c"))
	const why = "unknown publisher key: it is neither among the stream keys nor in ingest.keys_file"
	x, err := o.Channel(t.Context(), "c")
	if err != nil || x.Encoder.Error != "a publisher was refused: "+why {
		t.Errorf("%+v, %v", x.Encoder, err)
	}
	if log := o.log.String(); !strings.Contains(log, "channel c: "+why) || strings.Contains(log, "-secret") {
		t.Error(log)
	}
}
