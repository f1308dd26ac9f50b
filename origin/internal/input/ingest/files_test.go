package ingest

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/base/faultlog"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/metrics"
	"weir/origin/internal/storage/recording"
)

// Uploads at once are bounded, and each is counted once.
func TestUploadsAtOnceAreBounded(t *testing.T) {
	c := &Channel{mu: &sync.Mutex{}, Pub: &packager.Publication{Options: packager.Options{Store: uploads.New(uploads.Limits{})}}}
	for i := range sequence.MaxUploads {
		if _, ok := c.open(fmt.Sprint(i)); !ok {
			t.Fatal("refused at", i)
		}
	}
	if _, ok := c.open("one more"); ok {
		t.Error("more than the bound")
	}
	c.abandon("0")
	if _, ok := c.open("one more"); !ok {
		t.Error("an upload that ended still counts")
	}
}

// An upload that ends before a feed takes it, and is stored after, is held once by each.
func TestAnUploadIsTakenBetweenItsEndAndItsPlace(t *testing.T) {
	src, err := bench.NewSource("mute")
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	env := &packager.Env{
		Metrics: metrics.New(metrics.Options{}), Faults: &faultlog.Log{}, Slab: spool.NewSlab(spool.SlabOptions{}), Seed: maphash.MakeSeed(), Full: func() bool { return false },
		UnstoredBytes: &atomic.Int64{}, Clock: recording.NewClock(log), NewEpoch: func(time.Time) string { return "e" },
	}
	pub := packager.New(packager.Options{Name: "c", Env: env, Log: log, Store: uploads.New(uploads.Limits{Waiting: 1 << 30}), View: live.New(live.Options{Name: "c"})}, time.Now())
	owner := Owner{Settle: func(time.Time) {}, Admits: func(time.Time) bool { return true }}
	c, rcv := New(pub, nil, &sync.Mutex{}, owner), &Receiver{Env: env, Memory: endless{}, MaxUpload: 1 << 30}
	receive := func(path string, body []byte) *pushed.Upload {
		u, err := rcv.receive(t.Context(), c, Target{Channel: "c", path: path}, &web.Request{Method: "PUT", Body: bytes.NewReader(body)})
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	pub.Start(2, time.Now())
	pub.EnableParts(bench.Unit, true)
	r := c.seq.add("v.m3u8", "v.m3u8")
	c.stored(receive("v-init.mp4", src.Init()))
	var body []byte
	for i := range time.Duration(5) {
		body = append(body, src.MP4(i*bench.Unit, 1)...)
	}
	u := receive("w-00001.m4s", body)
	stem, _, _ := paths.Stem("w-00001.m4s")
	c.seq.startFeed(r, stem, "v-init.mp4", 0)
	if res := c.stored(u); res != resultStored {
		t.Errorf("it is %s", res)
	}
	if listed := r.View.Live.Latest().Window; len(listed) != 1 || listed[0].Upload != u {
		t.Errorf("%d listed", len(listed))
	}
	if u.Holders != 2 { // the rendition, and the store
		t.Errorf("%d hold it", u.Holders)
	}
}

// endless is a Memory that has room for everything.
type endless struct{}

func (endless) Admit(string) error { return nil }
func (endless) Grow(string) error  { return nil }
