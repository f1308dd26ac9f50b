package node

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/origin"
)

func (o operator) issues(name string, channels ...string) (secret string) {
	o.t.Helper()
	p, err := o.AddPublisher(o.t.Context(), api.PublisherRequest{Name: name, Channels: channels})
	if err != nil {
		o.t.Fatal(err)
	}
	return p.Secret
}

func (o operator) withdraws(name string) {
	o.t.Helper()
	if _, err := o.WithdrawPublisher(o.t.Context(), name); err != nil {
		o.t.Fatal(err)
	}
}

// admits reports whether HTTP ingest takes a key for a channel.
func (o operator) admits(key, channel string) bool {
	status, _ := ask(o.t, http.MethodDelete, "http://"+o.Addrs().Ingest+"/ingest/"+channel+"/0.ts", "Authorization", "Bearer "+key)
	return status/100 == 2
}

func refusal(t *testing.T, want string) func(api.Publisher, error) {
	return func(_ api.Publisher, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func TestKeysOfTheAPIStandBesideThoseOfTheFile(t *testing.T) {
	cfg := originConfig()
	cfg.Store.Dir, cfg.Store.KeepFree = t.TempDir(), 16*config.MiB
	cfg.Ingest.Publishers = []config.Publisher{{Name: "van", Secret: "van-secret", Channels: []string{"*"}}}
	o, ctx := newOperator(t, cfg), t.Context()
	secret := o.issues("studio", "news")
	inForce := o.origin.Components().Publishers.All()
	digest := inForce[slices.IndexFunc(inForce, func(p origin.Publisher) bool { return p.Name == "studio" })].Digest
	if !o.admits(secret, "news") || !o.admits("van-secret", "news") || o.admits(secret, "sport") || o.admits(digest, "news") {
		t.Error("the wrong keys are admitted")
	}
	o.admits("none", secret)                                                                        // an encoder has the secret in the channel's place
	logged := regexp.MustCompile(`level=DEBUG msg=request .*`).ReplaceAllString(o.log.String(), "") // those have the path as it was sent
	list, err := o.Publishers(ctx)
	stored, _ := os.ReadFile(cfg.RecordsFile())
	if err != nil || len(list.Publishers) != 2 || list.Publishers[0].Source+list.Publishers[1].Source != "apifile" {
		t.Errorf("%+v, %v", list, err)
	}
	if all := fmt.Sprint(list, string(stored), logged); strings.Contains(all, secret) || strings.Contains(all, "van-secret") {
		t.Error("the list, the store or the log has a secret")
	}
	news := []string{"news"}
	refusal(t, "has a key")(o.AddPublisher(ctx, api.PublisherRequest{Name: "studio", Channels: news}))
	refusal(t, "ingest.keys_file has")(o.AddPublisher(ctx, api.PublisherRequest{Name: "van", Channels: news}))
	refusal(t, "channels is missing")(o.AddPublisher(ctx, api.PublisherRequest{Name: "a"}))
	refusal(t, "not a channel pattern")(o.AddPublisher(ctx, api.PublisherRequest{Name: "a", Channels: []string{"News"}}))
	refusal(t, "not a rate")(o.AddPublisher(ctx, api.PublisherRequest{Name: "a", Channels: news, Limits: map[string]string{"rate": "20"}}))
	refusal(t, "delete its line")(o.WithdrawPublisher(ctx, "van"))
	refusal(t, "no publisher")(o.WithdrawPublisher(ctx, "a"))
	o.end(t)

	cfg.Ingest.Publishers = nil
	o = newOperator(t, cfg)
	refusal(t, "ingest.require_key")(o.AddPublisher(ctx, api.PublisherRequest{Name: "a", Channels: news}))
	_, warnings := ask(t, "GET", "http://"+o.Addrs().Admin+"/-/ready")
	if !o.admits("none", "news") || !strings.Contains(warnings, "studio: ingest is open") {
		t.Errorf("a stored key has closed an open ingest, or is ignored silently: %s", warnings)
	}
	o.end(t)

	cfg.Ingest.RequireKey = true
	o = newOperator(t, cfg)
	if !o.admits(secret, "news") {
		t.Error("a restart has lost the key")
	}
	o.withdraws("studio")
	if o.admits(secret, "news") || o.admits("none", "news") {
		t.Error("ingest is open without its last key")
	}
}

// An operator makes and withdraws keys on one origin of a fleet, and FFmpeg pushes to another.
func TestAWithdrawnKeyEndsItsStreamOnAnotherNode(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	join := func() operator {
		cfg := originConfig()
		cfg.Fleet.Listen = "127.0.0.1:0"
		cfg.Database, cfg.Ingest.RequireKey, cfg.Ingest.RTMP, cfg.Ingest.SRT.Listen = pg.URL, true, "127.0.0.1:0", "127.0.0.1:0"
		return newOperator(t, cfg)
	}
	asked, pushed := join(), join()
	for protocol, target := range map[string]string{"rtmp": "flv rtmp://" + pushed.Addrs().RTMP + "/live/", "srt": "mpegts srt://" + pushed.Addrs().SRT + "?streamid="} {
		secret := asked.issues("studio", protocol)
		eventually(t, "the key on the other node", func() bool { return pushed.admits(secret, protocol) })
		ffmpeg := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-nostdin -re -f lavfi -i testsrc2=size=160x90 -c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -g 25 -f "+target+secret)...)
		if err := ffmpeg.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ffmpeg.Wait() })
		eventually(t, "a live channel by "+protocol, func() bool { c, err := pushed.Channel(t.Context(), protocol); return err == nil && c.State == "live" })
		asked.withdraws("studio")
		eventually(t, "the end of the stream", func() bool { return pushed.counter(t, "weir_publish_connections", "protocol", protocol) == 0 })
	}
	eventually(t, "the reason in the log", func() bool { return strings.Count(pushed.log.String(), "key was withdrawn") >= 2 })
}

// A second weir on the same SRT port would receive the packets of the first one's publishers.
func TestSRTPortInUseNamesConfigKey(t *testing.T) {
	open := func(address string) (*Node, error) {
		c := originConfig()
		c.Ingest.SRT.Listen = address
		n, err := NewOrigin(Options[config.Origin]{Config: c})
		if err == nil {
			t.Cleanup(func() { _ = n.Close() })
		}
		return n, err
	}
	first, err := open(fmt.Sprint("localhost:", testport.Reserve(t, "127.0.0.1", 1)[0])) // it is opened again below
	if err != nil {
		t.Fatal(err)
	}
	address := first.Addrs().SRT
	if _, err := open(address); err == nil || !strings.Contains(err.Error(), "ingest.srt.listen: ") || !strings.Contains(err.Error(), "address already in use") {
		t.Errorf("a second node at %s: %v", address, err)
	}
	_ = first.Close()
	if _, err := open(address); err != nil {
		t.Error("after the first node closed:", err)
	}
}
