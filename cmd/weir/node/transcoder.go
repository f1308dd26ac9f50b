package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cmd/weir/config"
	"weir/encoder"
	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/publish"
	"weir/internal/api"
	"weir/internal/backoff"
	"weir/internal/loop"
	"weir/internal/web"
	"weir/origin"
	"weir/origin/fleet"
)

// transcoder has FFmpeg run the channels that have inputs. FFmpeg is looked for when the first one needs it, and
// without it the others go on.
type transcoder struct {
	log    *slog.Logger
	ingest []web.Handler
	lineup *lineup

	takeThere fleet.Taker // nil: the node is in no fleet

	mu         sync.Mutex          // guards the next four, and setting channels
	unusable   map[string]string   // the added channels that were logged as unusable, and why
	overridden []string            // the channels that were logged as overridden by the config file
	ended      []string            // the channels that were ended at the origin when the encoder was last set
	encodings  map[string]encoding // what it was given then

	encoder atomic.Pointer[encoder.Encoder]
	opened  chan struct{}          // closed when the encoder has its channels
	failure atomic.Pointer[string] // why there is none
	wake    chan struct{}          // the config has changed
}

// An encoding is a channel as the encoder has it, and what that was made of.
type encoding struct {
	encoder.Channel
	config *config.Origin
	from   config.Channel
}

// newTranscoder returns one that pushes channels to these ingest handlers.
func newTranscoder(log *slog.Logger, reg prometheus.Registerer, channels *lineup, ingest ...web.Handler) (*transcoder, error) {
	t := &transcoder{log: log, ingest: ingest, lineup: channels, opened: make(chan struct{}), wake: make(chan struct{}, 1)}
	if channels.fleet != nil {
		t.takeThere = channels.fleet.Router().Streams(t.takeHere, channels.streamedWant, publish.WithDatagrams)
	}
	return t, reg.Register(encoder.NewCollector(t.All)) // alerts fire without FFmpeg, too
}

// lookAgain is how often FFmpeg is looked for while it is missing.
const lookAgain = 10 * time.Second

// run runs the encoder as soon as there is anything to encode, until ctx is done.
func (t *transcoder) run(ctx context.Context) error {
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	following.Go(func() {
		t.lineup.added.Run(ctx, func() {
			if err := t.apply(); err != nil {
				t.log.Error("channels cannot be changed", "error", err)
			}
		})
	})
	for {
		if !t.lineup.isEmpty() {
			e, err := t.open(ctx)
			if t.lineup.ffmpegFails.Store(err != nil); t.lineup.fleet != nil {
				t.lineup.fleet.Refresh()
			}
			if err == nil {
				following.Go(func() { t.followPeer(ctx, e) })
				return e.Run(ctx)
			}
			if text := err.Error(); ctx.Err() == nil && (t.failure.Load() == nil || *t.failure.Load() != text) {
				t.failure.Store(&text)
				t.log.Error("channels with inputs cannot be encoded", "channel", strings.Join(t.lineup.names(), ", "), "error", err, "retry_in", lookAgain)
			}
		}
		select {
		case <-t.wake:
		case <-time.After(lookAgain):
		case <-ctx.Done():
			return nil
		}
	}
}

// open finds FFmpeg and returns an encoder with the channels of the config.
func (t *transcoder) open(ctx context.Context) (*encoder.Encoder, error) {
	cfg := t.lineup.config().Encoder
	tools, why, err := ffmpeg.Detect(ctx, cfg.FFmpeg, cfg.Hardware)
	if err != nil {
		return nil, err
	}
	with := "software"
	if tools.Hardware != "" {
		with = string(tools.Hardware)
	}
	t.log.Info("found FFmpeg", "file", tools.Program, "value", tools.Version, "encoder", with)
	if why != nil {
		t.log.Info("video is encoded by software: no hardware encoder works (encoder.hardware)", "error", why)
	}
	limits, err := ffmpeg.NewLimits(float64(cfg.CPU)/100, int64(cfg.Memory))
	if err != nil {
		t.log.Warn("FFmpeg runs without CPU and memory limits", "error", err)
	}
	o := encoder.Options{
		Tools: tools, Ingest: t.ingest, Name: cfg.Name, Pushed: t.lineup.pushed, Log: t.log, Limits: limits,
		Connections: func(host string) int { return t.lineup.config().Encoder.Connections(host) },
	}
	if t.lineup.origin != nil {
		o.Origin = t.lineup.origin
	}
	e, err := encoder.New(o)
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.set(e); err != nil { // the next reload may fix it
		t.log.Error("channels cannot be encoded", "error", err)
	}
	t.encoder.Store(e) // after set, or a publisher creates a channel that set replaces
	t.failure.Store(nil)
	close(t.opened)
	return e, nil
}

// apply has the encoder run what the config in force and the API ask for.
func (t *transcoder) apply() error {
	if t.lineup.fleet != nil {
		t.lineup.fleet.Refresh()
	}
	return t.follow()
}

// followFleet has the encoder run the channels that are placed on this node.
func (t *transcoder) followFleet() {
	if err := t.follow(); err != nil {
		t.log.Error("channels cannot be changed", "error", err)
	}
}

func (t *transcoder) follow() error {
	loop.Wake(t.wake)
	t.mu.Lock()
	defer t.mu.Unlock()
	err := t.lineup.configureOrigin()
	if e := t.encoder.Load(); e != nil {
		return errors.Join(err, t.set(e))
	}
	return err
}

// set gives the encoder its channels. The caller holds t.mu.
func (t *transcoder) set(e *encoder.Encoder) error {
	t.logOverridden()
	t.logUnusable()
	t.ended = t.endedChannels(e)
	var list []encoder.Channel
	cfg, next := t.lineup.config(), map[string]encoding{}
	for name, c := range t.lineup.channels() {
		x := t.encodings[name]
		if x.config != cfg || !reflect.DeepEqual(x.from, c) { // parsing inputs is slow
			var err error
			if x.Channel, err = EncoderChannel(cfg, name, &c); err != nil {
				t.log.Error("channel cannot be encoded", "channel", name, "error", err)
				continue
			}
			x.config, x.from = cfg, c
		}
		list, next[name] = append(list, x.Channel), x
	}
	t.encodings = next
	return e.Set(list)
}

// followPeer stops and starts the channels that an operator ends or resumes at the other origin of a pair, until ctx is
// done. Only the origin that gets the command calls Refresh.
func (t *transcoder) followPeer(ctx context.Context, e *encoder.Encoder) {
	if t.lineup.origin == nil || !t.lineup.config().Peer.On() {
		return
	}
	for range loop.Every(ctx, time.Second) {
		t.mu.Lock()
		if !slices.Equal(t.ended, t.endedChannels(e)) {
			if err := t.set(e); err != nil {
				t.log.Error("channels cannot be changed", "error", err)
			}
		}
		t.mu.Unlock()
	}
}

// endedChannels returns those of the encoder's channels that an operator has ended or removed, in order.
func (t *transcoder) endedChannels(e *encoder.Encoder) []string {
	names := slices.Concat(e.Channels(), t.lineup.added.Names(), slices.Collect(maps.Keys(t.lineup.config().Channels.Named)))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return t.lineup.state(name) == origin.StateLive })
}

// logOverridden warns once of each added channel that the config file takes over. The caller holds t.mu.
func (t *transcoder) logOverridden() {
	now := t.lineup.overridden()
	for _, name := range now {
		if !slices.Contains(t.overridden, name) {
			t.log.Warn("config file names the inputs of a channel that was added by the API: the config file wins", "channel", name, "keys", "channels."+name+".input")
		}
	}
	t.overridden = now
}

// logUnusable warns once of each added channel that cannot be encoded. The caller holds t.mu.
func (t *transcoder) logUnusable() {
	now := t.lineup.unusable()
	for name, why := range now {
		if t.unusable[name] != why {
			t.log.Warn("channel that was added by the API cannot be encoded", "channel", name, "error", why)
		}
	}
	t.unusable = now
}

// warnings returns why added channels do not run or are not kept here, although the other origin of a pair may run them.
func (t *transcoder) warnings() []string {
	all := t.lineup.added.Warnings()
	if why := t.failure.Load(); why != nil && len(t.lineup.added.Names()) > 0 {
		all = append(all, "added channels cannot be encoded on this origin (encoder.ffmpeg): "+*why)
	}
	unusable := t.lineup.unusable()
	for _, name := range slices.Sorted(maps.Keys(unusable)) {
		all = append(all, fmt.Sprintf("added channel %.64s cannot be encoded on this origin: %s", name, unusable[name]))
	}
	return all
}

// pullWithin is how long an origin of a pair that starts waits for the other's added channels before it encodes.
const pullWithin = 3 * time.Second

// runPaired is run for an origin of a pair. pulled reports whether it has the other origin's records.
func (t *transcoder) runPaired(ctx context.Context, pulled func() bool) error {
	// An encoder would begin a channel anew that was removed while this origin was down.
	shared := t.lineup.added
	for limit := time.Now().Add(pullWithin); len(shared.Names()) > 0 && !pulled() && !t.lineup.origin.PeerStatus().Ready && time.Now().Before(limit); {
		if backoff.Sleep(ctx, 20*time.Millisecond); ctx.Err() != nil {
			return nil
		}
	}
	shared.CatchUp()
	return t.run(ctx)
}

// Refresh implements [admin.Encoder].
func (t *transcoder) Refresh() error { return t.apply() }

// Forgets implements [admin.Encoder].
func (t *transcoder) Forgets() string {
	return t.lineup.config().ForgetsChannels(t.lineup.origin == nil)
}

// Define implements [admin.Encoder].
func (t *transcoder) Define(name string, text []byte) error {
	return t.after(t.lineup.define(name, text))
}

// Definition implements [admin.Encoder].
func (t *transcoder) Definition(name string) (api.Definition, error) {
	return definitions{t.lineup}.get(name)
}

// Forget implements [admin.Encoder].
func (t *transcoder) Forget(name string) error { return t.after(t.lineup.forget(name)) }

// SetOnAir implements [admin.Encoder].
func (t *transcoder) SetOnAir(name string, on bool) error {
	_, encoded := t.Status(name)
	return t.after(t.lineup.setOnAir(name, on, encoded))
}

// after applies a change, unless it was refused.
func (t *transcoder) after(err error) error {
	if err != nil {
		return err
	}
	return t.apply()
}

// Status implements [admin.Encoder].
func (t *transcoder) Status(name string) (encoder.Status, bool) {
	l := t.lineup
	if e := t.encoder.Load(); e != nil {
		if s, ok := e.Status(name); ok || l.fleet == nil {
			return s, ok
		}
	}
	c, ok := l.among(func(other string) bool { return other == name })[name]
	if !ok && l.fleet != nil { // it may be in the config file of another node
		p := l.fleet.Placement(name)
		c.OnAir, ok = !l.added.IsStopped(name), p != nil && p.Cost > 0 && !l.fleet.Encodes(name)
	}
	return t.unencoded(name, &c), ok
}

// All implements [admin.Encoder].
func (t *transcoder) All() (out []encoder.Status) {
	if e := t.encoder.Load(); e != nil {
		return e.All()
	}
	all := t.lineup.channels()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out = append(out, t.unencoded(name, new(all[name])))
	}
	return out
}

// unencoded returns the status of a channel while FFmpeg is being looked for or is missing, or that is not placed here.
func (t *transcoder) unencoded(name string, c *config.Channel) encoder.Status {
	x := encoder.Status{Channel: name, State: encoder.Starting, Input: -1}
	if x.OnDemand = t.lineup.origin != nil && lingerOf(t.lineup.config(), c) > 0; x.OnDemand {
		x.State = encoder.Idle
	}
	if why := t.failure.Load(); why != nil {
		x.State, x.Error = encoder.Failing, *why
	}
	if !c.OnAir {
		x.State = encoder.Stopped
	}
	for _, text := range c.Input {
		in, _ := input.Parse(text) // the config has checked it
		x.Inputs = append(x.Inputs, encoder.InputStatus{Input: in.String(), State: "closed"})
	}
	return x
}

// refused returns the refusal of a publisher with the channel's name, and shows it in the channel's status. A name
// that weir does not know is left out: it may be a secret in the wrong place.
func (t *transcoder) refused(channel string, err error) error {
	_, known := t.lineup.config().Channels.Named[channel]
	if e := t.encoder.Load(); e != nil && e.Refused(channel, err) || known {
		return fmt.Errorf("channel %s: %w", channel, err)
	}
	return err
}

// findWithin is how long a publisher or a viewer waits until FFmpeg is found: not every encoder comes back by itself.
const findWithin = 10 * time.Second

// awaitEncoder returns the encoder, and waits for it while FFmpeg is being looked for.
func (t *transcoder) awaitEncoder(ctx context.Context) (*encoder.Encoder, error) {
	if t.encoder.Load() == nil && t.failure.Load() == nil {
		select {
		case <-t.opened:
		case <-time.After(findWithin):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	if e := t.encoder.Load(); e != nil {
		return e, nil
	}
	if why := t.failure.Load(); why != nil {
		return nil, errors.New(*why)
	}
	return nil, errors.New("FFmpeg is still being started: try again in a moment")
}

// take has a publisher's stream encoded, in a fleet by the channel's node.
func (t *transcoder) take(ctx context.Context, p publish.Session, stream io.Reader) error {
	if t.lineup.fleet == nil {
		return t.takeHere(ctx, p.Channel, p.Publisher, stream)
	}
	if t.lineup.fleet.Placement(p.Channel) == nil { // a name that is refused gets no place
		if _, err := t.lineup.pushed(p.Channel); err != nil {
			return err
		}
	}
	return t.takeThere(ctx, p.Channel, p.Publisher, stream)
}

func (t *transcoder) takeHere(ctx context.Context, channel, publisher string, stream io.Reader) error {
	e, err := t.awaitEncoder(ctx)
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	return e.Take(ctx, channel, publisher, stream)
}
