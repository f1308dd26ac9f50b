package bench

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
)

// A DeviceKind is what a subscriber watches with.
type DeviceKind uint8

// The kinds of devices.
const (
	Browser    DeviceKind = iota // the viewers' app, with a login by password
	Television                   // the viewers' app, with a login by a code that a phone confirms
	XtreamTS                     // an IPTV app that prefers endless MPEG-TS
	XtreamHLS                    // an IPTV app that plays HLS
)

// A Channel is one that devices play.
type Channel struct {
	Name     string
	StreamID int // in the Xtream Codes API; 0: IPTV apps do not have the channel
}

// DeviceOptions configures a [Device].
type DeviceOptions struct {
	Player ViewerOptions // how it plays; the device sets Path
	Kind   DeviceKind
	Number int // decides which lists its viewer opens, and when they zap

	Root           string // the path below which a proxy serves the edges, without a slash at its end; or ""
	Name, Password string
	NoPages        bool // the edges do not serve the viewers' app, so the device stands for another one with that API

	Channel Channel       // that the viewer has come for
	Others  []Channel     // to which they zap; without any, they leave the channel and open it again
	Zap     time.Duration // the mean time after which they do; 0: never
}

const (
	// glance is how long a viewer who zaps watches the other channel, and maxGlance how long they wait for it.
	glance, maxGlance = 3 * time.Second, 20 * time.Second
	// retryPause is after how long the viewers' app repeats a request that has failed, on average.
	retryPause = 5 * time.Second
	// maxDocument is the largest response that a device reads, in bytes.
	maxDocument = 4 << 20
)

// A Device is a subscriber's, on which they open an app for the first time: it logs in, loads what the app shows, and
// plays a channel. It makes only requests that real apps make, and notes the time of each [Step].
type Device struct {
	opts  DeviceOptions
	app   deviceApp
	model *Viewer      // each request is sent by a copy of it
	edge  atomic.Int32 // the one of the model's that it uses
	tasks sync.WaitGroup

	// Only one player at a time uses these.
	arrived time.Time // when it sent its first request
	cmcd    *reporter // of the latest player; nil: it sends none
}

// A deviceApp is the requests of one kind of app.
type deviceApp interface {
	// arrive does all that precedes playback. It leaves to the device's tasks what playback does not wait for.
	arrive(ctx context.Context) error
	// pathOf returns what the player opens for a channel; "": the app lacks it.
	pathOf(c Channel) string
	// show loads what the app shows beside a channel, until ctx is done at the latest.
	show(ctx context.Context, c Channel)
	// accompany does what the app does once a channel plays, until ctx is done at the latest.
	accompany(ctx context.Context, c Channel, at tuning)
}

// NewDevice returns a Device that has sent nothing.
func NewDevice(o DeviceOptions) (*Device, error) {
	if o.Name == "" || o.Channel.Name == "" {
		return nil, errors.New("bench.DeviceOptions needs Name and Channel")
	}
	d := &Device{}
	d.app = &viewersApp{Device: d}
	if o.Kind == XtreamTS || o.Kind == XtreamHLS {
		d.app = &xtreamApp{Device: d}
		o.Player.CMCD, o.Player.Low = false, Low{}
	}
	o.Player.Path = "/"
	model, err := NewViewer(o.Player)
	if err != nil {
		return nil, err
	}
	d.opts, d.model = o, model
	d.cmcd, model.cmcd = model.cmcd, nil
	return d, nil
}

// Play arrives and watches until ctx is done, which is no error, or until the edges refuse the subscriber for good.
func (d *Device) Play(ctx context.Context) error {
	open, leave := context.WithCancel(ctx)
	defer d.tasks.Wait()
	defer leave()
	d.arrived = time.Now()
	err := d.app.arrive(open)
	if err == nil {
		err = d.watch(open)
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// watch plays the channel, and glances at another one now and then.
func (d *Device) watch(ctx context.Context) error {
	dice := rand.New(rand.NewPCG(3, uint64(d.opts.Number)))
	for step := Playback; ; step = Zapping {
		var stay time.Duration
		switch {
		case d.opts.Zap == 0:
		case step == Playback && d.opts.Number%5 == 0: // some look around before they settle
			stay = glance
		default:
			stay = glance + time.Duration(dice.ExpFloat64()*float64(max(0, d.opts.Zap-glance)))
		}
		if zapped, err := d.tune(ctx, step, d.opts.Channel, stay); !zapped {
			return err
		}
		if len(d.opts.Others) == 0 {
			continue
		}
		if other := d.opts.Others[dice.IntN(len(d.opts.Others))]; d.app.pathOf(other) != "" {
			away, back := context.WithTimeout(ctx, maxGlance)
			_, _ = d.tune(away, Zapping, other, glance) // a failure was counted, and the viewer returns to their channel
			back()
		}
	}
}

// tune plays a channel, and reports whether it has stopped because that has played for so long; 0: no time is too long.
func (d *Device) tune(ctx context.Context, step Step, c Channel, stay time.Duration) (zapped bool, _ error) {
	tuned, zap := context.WithCancel(ctx)
	var beside sync.WaitGroup
	defer beside.Wait()
	defer zap()
	began, started := time.Now(), false
	onStart := func(v *Viewer, _ time.Duration) {
		if started { // the player has started anew after a failure
			return
		}
		started = true
		d.noteStart(step, began)
		at := tuning{v.edges[v.at], v.opts.Path, v.cmcd}
		beside.Go(func() { d.app.accompany(tuned, c, at) })
		beside.Go(func() {
			if stay > 0 && backoff.Sleep(tuned, stay) {
				zap()
			}
		})
	}
	beside.Go(func() { d.app.show(tuned, c) })
	err := persist(tuned, func() error {
		v := d.newViewer()
		v.opts.Path = d.opts.Root + d.app.pathOf(c)
		v.opening, v.onStart = step, onStart
		if d.cmcd != nil {
			d.cmcd = d.cmcd.successor()
			v.cmcd = d.cmcd
		}
		return v.Play(tuned)
	})
	if !started {
		d.judge(step, began)
	}
	return tuned.Err() != nil && ctx.Err() == nil, err
}

// newViewer returns one that has the device's connections and its line.
func (d *Device) newViewer() *Viewer {
	v := *d.model
	v.at = int(d.edge.Load())
	return &v
}

// noteStart notes that a channel plays.
func (d *Device) noteStart(step Step, began time.Time) {
	stats := d.opts.Player.Stats
	stats.stepDone(step, time.Since(began))
	d.judge(step, began)
	if step == Playback {
		stats.started(time.Since(began))
		stats.stepDone(Arrival, time.Since(d.arrived))
	}
}

// take times the work of a step.
func (d *Device) take(step Step, work func() error) error {
	began := time.Now()
	err := work()
	if err == nil {
		d.opts.Player.Stats.stepDone(step, time.Since(began))
	}
	d.judge(step, began)
	return err
}

// judge notes a step that was slow, unless the viewer's own line may be the reason.
func (d *Device) judge(step Step, began time.Time) {
	if most := step.Threshold(); most > 0 && time.Since(began) > most && d.opts.Player.Line == 0 {
		d.opts.Player.Stats.stepSlow(step, began.Add(most))
	}
}

// load takes a step that gets some paths, and reads none of them.
func (d *Device) load(ctx context.Context, step Step, paths ...string) error {
	return d.take(step, func() error { return d.getAll(ctx, step, paths...) })
}

func (d *Device) getAll(ctx context.Context, step Step, paths ...string) error {
	for _, path := range paths {
		if _, err := d.send(ctx, request{step: step, target: path}); err != nil {
			return err
		}
	}
	return nil
}

// send repeats a request until it succeeds, or is refused for good.
func (d *Device) send(ctx context.Context, r request) (a *answer, err error) {
	err = persist(ctx, func() (err error) {
		a, err = d.sendOnce(ctx, r)
		return err
	})
	return a, err
}

// sendOnce sends a request. If the edge fails it, the device turns to the next.
func (d *Device) sendOnce(ctx context.Context, r request) (*answer, error) {
	v := d.newViewer()
	from := v.at
	v.opts.Tries = 1
	r.target, r.gzip = d.opts.Root+r.target, true
	a, err := v.send(ctx, string(r.step), r)
	d.edge.CompareAndSwap(int32(from), int32(v.at))
	return a, err
}

// text is send for a response whose text counts; nil: the request may lack one, and does.
func (d *Device) text(ctx context.Context, r request) ([]byte, error) {
	r.keep = maxDocument
	a, err := d.send(ctx, r)
	switch {
	case err != nil || a.status != http.StatusOK:
		return nil, err
	case !a.gzipped:
		return a.body, nil
	}
	var text []byte
	plain, err := gzip.NewReader(bytes.NewReader(a.body))
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(plain, maxDocument))
	}
	if err != nil {
		return nil, d.refuse(r.step, Unreadable)
	}
	return text, nil
}

// read is send for a response in JSON.
func (d *Device) read(ctx context.Context, r request, into any) error {
	text, err := d.text(ctx, r)
	if err != nil || text == nil && r.mayLack {
		return err
	}
	if json.Unmarshal(text, into) != nil {
		return d.refuse(r.step, Unreadable)
	}
	return nil
}

// refuse counts a response with the status 200 as a failure, and returns its error.
func (d *Device) refuse(step Step, why string) error {
	d.opts.Player.Stats.fail(string(step) + " " + why)
	d.opts.Player.Stats.stepRefused(step, why, time.Now())
	return fmt.Errorf("%s: %s", step, why)
}

// persist calls try until it succeeds or is refused for good. It pauses as the viewers' app does, whose jitter spreads the
// viewers of a surge.
func persist(ctx context.Context, try func() error) error {
	for {
		err := try()
		no, isRefusal := errors.AsType[*statusError](err)
		if err == nil || isRefusal && no.isFinal() {
			return err
		}
		wait := retryPause/2 + rand.N(retryPause)
		if isRefusal {
			wait = max(wait, no.retryAfter+rand.N(no.retryAfter/4+1))
		}
		if err := pause(ctx, wait); err != nil {
			return err
		}
	}
}

// A tuning is where a channel plays, after all redirects.
type tuning struct {
	edge getter
	path string
	cmcd *reporter // nil: the player sends none
}
