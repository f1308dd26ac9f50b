package channels

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder"
	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/publish"
	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin"
	"weir/origin/fleet"
)

// A Transcoder has FFmpeg run the channels that have inputs. FFmpeg is looked for when the first one needs it, and
// without it the others go on.
type Transcoder struct {
	log    *slog.Logger
	ingest []web.Handler
	lineup *Lineup

	takeThere fleet.Taker // nil: the node is in no fleet
	recalled  bool        // FFmpeg has not been asked yet; of open, and then of awaitFFmpeg

	mu         sync.Mutex          // guards the next five, and setting channels
	cursor     Cursor              // up to which the changes of the lineup are in force
	unusable   map[string]string   // the added channels that were logged as unusable, and why
	overridden map[string]bool     // the channels that were logged as overridden by the config file
	ended      map[string]bool     // the channels that were ended at the origin when the encoder last received them
	encodings  map[string]encoding // what it received then

	encoder atomic.Pointer[encoder.Encoder]
	opened  chan struct{}          // closed when the encoder has its channels
	failure atomic.Pointer[string] // why there is none
	wake    chan struct{}          // the config has changed
}

// An encoding is a channel as the encoder has it, and what that was made of.
type encoding struct {
	encoder.Channel
	basis weak.Pointer[basis] // a resting channel must not keep all that was read under a former one
	from  config.Channel
}

// NewTranscoder returns one that pushes channels to these ingest handlers.
func NewTranscoder(log *slog.Logger, reg prometheus.Registerer, lineup *Lineup, ingest ...web.Handler) (*Transcoder, error) {
	t := &Transcoder{log: log, ingest: ingest, lineup: lineup, opened: make(chan struct{}), wake: make(chan struct{}, 1)}
	t.unusable, t.overridden = map[string]string{}, map[string]bool{}
	t.ended, t.encodings = map[string]bool{}, map[string]encoding{}
	if lineup.Fleet != nil {
		t.takeThere = lineup.Fleet.Router().Streams(t.takeHere, lineup.streamedWant, publish.WithDatagrams)
		lineup.Fleet.OfferInputs(t)
	}
	if err := reg.Register(encoder.NewLossCollector(t.encoder.Load)); err != nil {
		return nil, err
	}
	return t, reg.Register(encoder.NewCollector(t.measured)) // alerts fire without FFmpeg, too
}

// Encoder returns the encoder once it has its channels, and nil before.
func (t *Transcoder) Encoder() *encoder.Encoder { return t.encoder.Load() }

// lookAgain is how often FFmpeg is looked for while it is missing.
const lookAgain = 10 * time.Second

// Run runs the encoder as soon as there is anything to encode, until ctx is done.
func (t *Transcoder) Run(ctx context.Context) error {
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	following.Go(func() {
		t.lineup.Added.Run(ctx, func() {
			if err := t.applyChanges(); err != nil {
				t.log.Error("channels cannot be changed", "error", err)
			}
		})
	})
	for {
		if !t.lineup.isEmpty() {
			e, err := t.open(ctx)
			t.offerToFleet(err == nil && t.lineup.tools.Load() != nil)
			if err == nil {
				following.Go(func() { t.followPeer(ctx, e) })
				following.Go(func() {
					t.awaitFFmpeg(ctx, e)
					t.measureLadder(ctx)
				})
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

// offerToFleet tells a fleet whether this node has an FFmpeg that works.
func (t *Transcoder) offerToFleet(works bool) {
	t.lineup.ffmpegFails.Store(!works)
	if t.lineup.Fleet != nil {
		t.lineup.Fleet.Refresh()
	}
}

// usualCapacity is the percentage of each core that encoder.capacity has by default. The rest serves viewers.
const usualCapacity = 75

// findFFmpeg has FFmpeg say what it can do.
func (t *Transcoder) findFFmpeg(ctx context.Context) (*ffmpeg.Tools, error) {
	cfg := t.lineup.Config().Encoder
	tools, why, err := ffmpeg.Detect(ctx, cfg.FFmpeg, cfg.Hardware, t.lineup.Config().Sandbox())
	if err != nil {
		return nil, err
	}
	t.lineup.tools.Store(tools)
	with := "software"
	if tools.Hardware != "" {
		with = string(tools.Hardware)
	}
	t.log.Info("found FFmpeg", "file", tools.Program, "value", tools.Version, "encoder", with)
	if why != nil {
		t.log.Info("video is encoded by software: no hardware encoder works (encoder.hardware)", "error", why)
	}
	return tools, nil
}

// FFmpegMemo returns the [Lineup.FormerFFmpeg] of the next node.
func (l *Lineup) FFmpegMemo() []byte { return l.tools.Load().Memo() }

// recallFFmpeg returns what the node before a restart has found, if that still holds, and else has FFmpeg say it.
func (t *Transcoder) recallFFmpeg(ctx context.Context) (*ffmpeg.Tools, error) {
	cfg := t.lineup.Config()
	tools := ffmpeg.Recall(t.lineup.FormerFFmpeg, cfg.Encoder.FFmpeg, cfg.Encoder.Hardware, cfg.Sandbox())
	if tools == nil {
		return t.findFFmpeg(ctx)
	}
	t.lineup.tools.Store(tools)
	t.recalled = true
	return tools, nil
}

// awaitFFmpeg keeps asking an FFmpeg that was too slow, and then tells the encoder what it can do. It also asks one that
// was only recalled, whose libraries may have changed.
func (t *Transcoder) awaitFFmpeg(ctx context.Context, e *encoder.Encoder) {
	logged := ""
	for (t.recalled || t.lineup.tools.Load() == nil) && backoff.Sleep(ctx, lookAgain) {
		t.recalled = false
		tools, err := t.findFFmpeg(ctx)
		switch {
		case err == nil:
			e.SetTools(tools)
			t.offerToFleet(true)
		case ctx.Err() == nil && !errors.Is(err, ffmpeg.ErrSlow) && err.Error() != logged:
			logged = err.Error()
			t.log.Error("channels that need FFmpeg cannot be encoded", "error", err, "retry_in", lookAgain)
		}
	}
}

// open finds FFmpeg and returns an encoder with the channels of the config. Copied channels need no FFmpeg, so they do
// not wait for one that is slow.
func (t *Transcoder) open(ctx context.Context) (*encoder.Encoder, error) {
	cfg := t.lineup.Config().Encoder
	tools, err := t.recallFFmpeg(ctx)
	if errors.Is(err, ffmpeg.ErrSlow) {
		t.log.Warn("FFmpeg is slow to start: channels begin without a hardware encoder until it responds", "error", err)
		tools, err = ffmpeg.Presume(cfg.FFmpeg, t.lineup.Config().Sandbox()), nil
	}
	if err != nil {
		return nil, err
	}
	limits, err := ffmpeg.NewLimits(float64(cfg.CPU)/100, int64(cfg.Memory))
	if err != nil {
		t.log.Warn("FFmpeg runs without CPU and memory limits", "error", err)
	}
	o := encoder.Options{
		Tools: tools, Ingest: t.ingest, Name: cfg.Name, Pushed: t.lineup.pushed, Log: t.log, Limits: limits,
		Connections: t.lineup.connections,
		Accounts:    t.lineup.SourceAccounts,
		Claims:      t.lineup.Claims,
		Peer:        t.lineup.PeerEncoder,
		Rules:       t.lineup.SourceRules,
		PictureKey:  t.lineup.PictureKey,
		Renew:       t.renew,
		Backlog:     int64(t.lineup.Config().Store.Memory / 4),
	}
	o.IsTelevision = t.lineup.IsTelevision
	o.Capacity = func() int { return cmp.Or(t.lineup.Config().Encoder.Capacity, usualCapacity*runtime.GOMAXPROCS(0)) }
	if t.lineup.Origin != nil {
		o.Origin = t.lineup.Origin
	}
	e, err := encoder.New(o)
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.set(e, t.allNames(e)); err != nil { // the next reload may fix it
		t.log.Error("channels cannot be encoded", "error", err)
	}
	t.encoder.Store(e) // after set, or a publisher creates a channel that set replaces
	t.failure.Store(nil)
	close(t.opened)
	return e, nil
}

// Apply has the encoder run what the config in force and the API ask for.
func (t *Transcoder) Apply() error { return t.applyChanges() }

// applyChanges is Apply that also looks at some channels whose settings are as they were.
func (t *Transcoder) applyChanges(names ...string) error {
	if t.lineup.Fleet != nil {
		t.lineup.Fleet.Refresh()
	}
	return t.followChanges(names)
}

// followChanges brings the named channels up to date, and those whose settings have changed.
func (t *Transcoder) followChanges(names []string) (err error) {
	loop.Wake(t.wake)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lineup.updateShapes() // or else the next change of the defaults would wait for that
	cursor, e := t.cursor, t.encoder.Load()
	changed, all := t.lineup.AdvanceBy(&cursor, t.cannotWait)
	names = distinct(append(changed, names...))
	rebased := cursor.basis != t.cursor.basis
	if rebased {
		err = t.lineup.configureOrigin()
	} else {
		err = t.lineup.configureChannels(names)
	}
	if e != nil && all {
		names = distinct(append(names, t.allNames(e)...))
	} else if e != nil && rebased {
		e.Outdate()
		names = distinct(append(names, e.Awake()...))
	}
	if e != nil {
		err = errors.Join(err, t.set(e, names))
	}
	if err == nil { // else the next call tries these again
		t.cursor = cursor
	}
	return err
}

// cannotWait reports whether the encoder needs a channel's new settings at once. One that rests before and after gets them
// with its next viewer, or when it is started.
func (t *Transcoder) cannotWait(was, now *config.Channel) bool {
	rests := func(c *config.Channel) bool {
		return c.Start == "" && c.End == "" && (!c.OnAir || t.lineup.Origin != nil && lingerOf(t.lineup.Config(), c) > 0)
	}
	return !rests(was) || !rests(now)
}

// renew implements [encoder.Options.Renew].
func (t *Transcoder) renew(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.set(t.encoder.Load(), []string{name}); err != nil {
		t.log.Error("channels cannot be changed", "error", err)
	}
}

// FollowFleet has the encoder start or stop channels that have come to this node or left it.
func (t *Transcoder) FollowFleet(names []string) {
	if err := t.followChanges(names); err != nil {
		t.log.Error("channels cannot be changed", "error", err)
	}
}

// allNames returns the channels that the encoder has or may get.
func (t *Transcoder) allNames(e *encoder.Encoder) []string {
	return distinct(append(t.lineup.known(), e.Channels()...))
}

// setAtOnce is how many channels the encoder receives in one call, during which it shows no channel's status.
const setAtOnce = 100

// set brings some of the encoder's channels up to date. The caller holds t.mu.
func (t *Transcoder) set(e *encoder.Encoder, names []string) (err error) {
	for some := range slices.Chunk(names, setAtOnce) {
		err = cmp.Or(err, t.replace(e, some))
	}
	return err
}

// replace is set for a few channels.
func (t *Transcoder) replace(e *encoder.Encoder, names []string) error {
	var list []encoder.Channel
	for _, name := range names {
		t.logOverridden(name)
		t.logUnusable(name)
		if x, ok := t.encodingInState(name); ok {
			t.encodings[name] = x
			list = append(list, x.Channel)
		} else {
			delete(t.encodings, name)
			t.releaseIfMoved(e, name)
		}
	}
	return e.Replace(names, list)
}

// encodingInState is encodingOf, and notes for followPeer whether the channel was ended then. The other origin may change
// that at any moment. The caller holds t.mu.
func (t *Transcoder) encodingInState(name string) (encoding, bool) {
	delete(t.ended, name)
	for t.followsPeer() {
		state := t.lineup.state(name)
		x, ok := t.encodingOf(name)
		if t.lineup.state(name) != state {
			continue
		}
		if state != origin.StateLive {
			t.ended[name] = true
		}
		return x, ok
	}
	return t.encodingOf(name)
}

// encodingOf returns what the encoder is to do for a channel, if anything. The caller holds t.mu.
func (t *Transcoder) encodingOf(name string) (encoding, bool) {
	now := t.lineup.based()
	c, ok := t.lineup.encodedHere(name)
	if !ok {
		return encoding{}, false
	}
	running, runs := t.encodings[name]
	unchanged := runs && reflect.DeepEqual(running.from, c)
	if unchanged && running.basis == weak.Make(now.basis) { // parsing inputs is slow
		return running, true
	}
	channel, err := EncoderChannel(now.config, name, &c)
	if err != nil {
		t.log.Error("channel cannot be encoded", "channel", name, "error", err)
	}
	if unchanged { // a pair that forms or ends must not restart the channel, which would disconnect its publisher
		channel.Reported = running.Reported
	}
	return encoding{channel, weak.Make(now.basis), c}, err == nil
}

// followsPeer reports whether the node is an origin of a pair.
func (t *Transcoder) followsPeer() bool { return t.lineup.Origin != nil && t.lineup.Config().Peer.On() }

// followPeer stops and starts the channels that an operator ends or resumes at the other origin of a pair, until ctx is
// done. Only the origin that gets the command calls Refresh.
func (t *Transcoder) followPeer(ctx context.Context, e *encoder.Encoder) {
	for range loop.Every(ctx, time.Second) {
		if !t.followsPeer() { // a reload may form the pair
			continue
		}
		t.mu.Lock()
		if changed := Differing(t.ended, t.endedChannels()); len(changed) > 0 {
			if err := t.set(e, changed); err != nil {
				t.log.Error("channels cannot be changed", "error", err)
			}
		}
		t.mu.Unlock()
	}
}

// endedChannels returns the channels that an operator has ended or removed.
func (t *Transcoder) endedChannels() map[string]bool {
	ended := map[string]bool{}
	for _, s := range t.lineup.Origin.Streams() {
		if s.State != origin.StateLive {
			ended[s.Channel] = true
		}
	}
	return ended
}

// logOverridden warns once if the config file takes over an added channel. The caller holds t.mu.
func (t *Transcoder) logOverridden(name string) {
	if !t.lineup.isOverridden(name) {
		delete(t.overridden, name)
	} else if !t.overridden[name] {
		t.overridden[name] = true
		t.log.Warn("config file names the inputs of a channel that was added by the API: the config file wins",
			"channel", name, "keys", "channels."+name+".input")
	}
}

// logUnusable warns once if an added channel cannot be encoded. The caller holds t.mu.
func (t *Transcoder) logUnusable(name string) {
	if err := t.lineup.whyUnusable(name); err == nil {
		delete(t.unusable, name)
	} else if t.unusable[name] != err.Error() {
		t.unusable[name] = err.Error()
		t.log.Warn("channel that was added by the API cannot be encoded", "channel", name, "error", err)
	}
}

// Warnings returns why added channels do not run or are not kept here, although the other origin of a pair may run them.
func (t *Transcoder) Warnings() problem.List {
	all := t.lineup.Added.Warnings()
	if why := t.failure.Load(); why != nil && t.lineup.Added.Len() > 0 {
		all = append(all, problem.New(problem.EncoderUnavailable, "", "added channels cannot be encoded on this origin (encoder.ffmpeg): "+*why))
	}
	unusable := t.lineup.unusable()
	for _, name := range slices.Sorted(maps.Keys(unusable)) {
		all = append(all, problem.Newf(problem.ChannelUnencodable, name,
			"added channel %.64s cannot be encoded on this origin: %s", name, unusable[name]))
	}
	return all
}

// PeerCanContinue reports whether the other origin of a pair has a healthy encoder for each channel whose input this one pulls.
func (t *Transcoder) PeerCanContinue() bool {
	e := t.encoder.Load()
	standsBy := func(x origin.EncoderInfo) bool { return x.Remote && x.Health == "healthy" }
	return e == nil || !slices.ContainsFunc(t.lineup.Origin.Streams(), func(s origin.StreamInfo) bool {
		return e.CanShare(s.Channel) && !slices.ContainsFunc(s.Encoders, standsBy)
	})
}

// RunPaired is Run for an origin of a pair. pulled reports whether it has the other origin's records.
func (t *Transcoder) RunPaired(ctx context.Context, pulled func() bool) error {
	// An encoder would begin a channel anew that was removed while this origin was down.
	shared := t.lineup.Added
	for shared.Len() > 0 && !pulled() && t.awaitsPeer() {
		backoff.Sleep(ctx, 20*time.Millisecond)
		if ctx.Err() != nil {
			return nil
		}
	}
	shared.CatchUp()
	return t.Run(ctx)
}

// awaitsPeer reports whether the other origin's channels are still on their way. That origin keeps them on air meanwhile.
func (t *Transcoder) awaitsPeer() bool {
	s := t.lineup.Origin.PeerStatus()
	return !s.Ready && (s.State == origin.PeerStarting || slices.Contains(s.Behind, records.MirrorName))
}

// Refresh implements [admin.Encoder].
func (t *Transcoder) Refresh(name string) error { return t.applyChanges(name) }

// Forgets implements [admin.Encoder].
func (t *Transcoder) Forgets() string {
	return t.lineup.Config().ForgetsChannels(t.lineup.Origin == nil)
}

// Define implements [admin.Encoder].
func (t *Transcoder) Define(name string, text []byte) error {
	return t.after(t.lineup.define(name, text, t.checkCodec), name)
}

// Definition implements [admin.Encoder].
func (t *Transcoder) Definition(name string) (api.Definition, error) {
	return definitions{t.lineup}.get(name)
}

// Forget implements [admin.Encoder].
func (t *Transcoder) Forget(name string) error { return t.after(t.lineup.forget(name), name) }

// SetOnAir implements [admin.Encoder].
func (t *Transcoder) SetOnAir(name string, on bool) error {
	_, encoded := t.Status(name)
	return t.after(t.lineup.setOnAir(name, on, encoded), name)
}

// after applies a change, unless it was refused.
func (t *Transcoder) after(err error, names ...string) error {
	if err != nil {
		return err
	}
	return t.applyChanges(names...)
}

// Status implements [admin.Encoder].
func (t *Transcoder) Status(name string) (encoder.Status, bool) {
	l := t.lineup
	if e := t.encoder.Load(); e != nil {
		if s, ok := e.Status(name); ok || l.Fleet == nil {
			return s, ok
		}
	}
	c, ok := l.encoded(name)
	if !ok && l.Fleet != nil { // it may be in the config file of another node
		p := l.Fleet.Placement(name)
		c.OnAir, ok = !l.Added.IsStopped(name), p != nil && p.Cost > 0 && !l.Fleet.Encodes(name)
	}
	return t.unencoded(name, &c), ok
}

// All implements [admin.Encoder].
func (t *Transcoder) All() (out []encoder.Status) {
	if e := t.encoder.Load(); e != nil {
		return e.All()
	}
	all := t.lineup.channels()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out = append(out, t.unencoded(name, new(all[name])))
	}
	return out
}

// Outline implements [admin.Encoder].
func (t *Transcoder) Outline(detailed map[string]bool) ([]encoder.Status, map[encoder.State][]string) {
	if e := t.encoder.Load(); e != nil {
		return e.Outline(detailed)
	}
	return t.All(), nil
}

// measured is [encoder.Encoder.Measured], also before there is an encoder.
func (t *Transcoder) measured() []encoder.Status {
	if e := t.encoder.Load(); e != nil {
		return e.Measured()
	}
	all := t.All()
	if len(all) <= encoder.MaxMeasured {
		return all
	}
	return slices.DeleteFunc(all, func(s encoder.Status) bool { return s.State == encoder.Idle || s.State == encoder.Stopped })
}

// unencoded returns the status of a channel while FFmpeg is being looked for or is missing, or that is not placed here.
func (t *Transcoder) unencoded(name string, c *config.Channel) encoder.Status {
	x := encoder.Status{Channel: name, State: encoder.Starting, Input: -1}
	x.OnDemand = t.lineup.Origin != nil && lingerOf(t.lineup.Config(), c) > 0
	if x.OnDemand {
		x.State = encoder.Idle
	}
	if why := t.failure.Load(); why != nil {
		x.State, x.Error = encoder.Failing, *why
	}
	if !c.OnAir {
		x.State = encoder.Stopped
	}
	x.Start, _ = config.Date(c.Start) // both were checked
	x.End, _ = config.Date(c.End)
	for _, text := range c.Input {
		in, _ := input.Parse(text) // the config has checked it
		x.Inputs = append(x.Inputs, encoder.InputStatus{Input: in.String(), State: "closed"})
	}
	return x
}

// Refused returns the refusal of a publisher with the channel's name, and shows it in the channel's status. A name
// that weir does not know is left out: it may be a secret in the wrong place.
func (t *Transcoder) Refused(channel string, err error) error {
	_, known := t.lineup.Config().Channels.Named[channel]
	if e := t.encoder.Load(); e != nil && e.Refused(channel, err) || known {
		return fmt.Errorf("channel %s: %w", channel, err)
	}
	return err
}

// findWithin is how long a publisher or a viewer waits until FFmpeg is found: not every encoder comes back by itself.
const findWithin = 10 * time.Second

// awaitEncoder returns the encoder, and waits for it while FFmpeg is being looked for.
func (t *Transcoder) awaitEncoder(ctx context.Context) (*encoder.Encoder, error) {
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

// Take has a publisher's stream encoded, in a fleet by the channel's node.
func (t *Transcoder) Take(ctx context.Context, p publish.Session, stream io.Reader) error {
	if t.lineup.Fleet == nil {
		return t.takeHere(ctx, p.Channel, p.Publisher, stream)
	}
	if t.lineup.Fleet.Placement(p.Channel) == nil { // a name that is refused gets no place
		if _, err := t.lineup.pushed(p.Channel); err != nil {
			return err
		}
	}
	return t.takeThere(ctx, p.Channel, p.Publisher, stream)
}

func (t *Transcoder) takeHere(ctx context.Context, channel, publisher string, stream io.Reader) error {
	e, err := t.awaitEncoder(ctx)
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	defer t.releaseIfMoved(e, channel)
	return e.Take(ctx, channel, publisher, stream)
}

// releaseIfMoved stops a publisher's channel that has gone to another node. Its last uploads would otherwise go on air if
// it came back. The publisher's stream may end before or after this node learns of the move.
func (t *Transcoder) releaseIfMoved(e *encoder.Encoder, channel string) {
	if f := t.lineup.Fleet; f != nil && !f.Encodes(channel) {
		e.Release(channel)
	}
}
