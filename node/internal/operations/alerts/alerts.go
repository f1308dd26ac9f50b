// Package alerts tells operators by mail and by webhooks when a problem of the service begins, and when it ends.
// It also keeps those times for the report on viewers, with or without targets.
//
// Of the origins that hear each other, the one that has run longest looks for problems and sends. The others keep a copy of
// what it has announced. An edge sends only that no origin responds (docs/internals/decisions/operations.md).
//
// It promises that neither a restart nor a successor repeats a message, that a problem which comes and goes causes few, that
// a target which fails delays nothing else and becomes a warning, and that no message, log or error has a target's secret.
package alerts

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/internal/transport/outside"
	"weir/node/config"
	"weir/node/operations/status"
)

const (
	lookEvery = 10 * time.Second
	tick      = time.Second

	sendTimeout = 30 * time.Second
	testTimeout = 10 * time.Second // below that of the API's clients
)

// Options configures an [Announcer]. All but the files, Fate, Deputy and Registerer are required.
type Options struct {
	Name   func() string        // of this machine
	Config func() config.Alerts // in force
	// Find returns the problems that there are now. Unless complete is true, there may be others.
	Find func(context.Context) (all []status.Finding, complete bool)
	// Fate returns a word such as "deleted" if a channel's problem has ended without a recovery, and else "".
	Fate func(ctx context.Context, channel string) string
	// Deputy reports whether an edge has to stand in for the origins now; nil: the node is an origin.
	Deputy     func() bool
	File       string // keeps what is announced and what is unsent over a restart; "": nothing does
	PastFile   string // keeps an origin's past problems over a restart; "": nothing does
	Log        *slog.Logger
	Registerer prometheus.Registerer

	deliver func(context.Context, config.AlertTarget, *message) error // for tests
	request func(ctx context.Context, heartbeat string) error         // for tests
}

// An Announcer is one node's part in the alerts of its service.
type Announcer struct {
	o       Options
	metrics *metrics
	file    disk.StateFile[saved]
	saver   *disk.Saver // writes apart from the rest, so that a disk which hangs delays no message
	past    *past       // an edge's stays empty

	mu        sync.Mutex // guards the rest
	election  election
	tracker   *tracker
	outboxes  []*outbox
	restored  map[string][]*message // from the file, by the IDs of their targets, until the targets are known
	heartbeat heartbeat
}

// New returns an Announcer that has read its file. One that cannot be read does not keep the node from starting.
func New(o Options) *Announcer {
	if o.deliver == nil {
		o.deliver, o.request = deliver, requestHeartbeat
	}
	a := &Announcer{o: o, election: newElection(), tracker: newTracker(), past: newPast(o.PastFile)}
	a.file = disk.StateFile[saved]{Name: o.File, DirMode: 0o750, Shared: true}
	a.saver = disk.NewSaver(o.File, a.write)
	a.metrics = newMetrics(o.Registerer, a)
	if err := a.load(); err != nil {
		o.Log.Warn("cannot read which problems were announced: those that last are sent again", "file", o.File, "error", err)
	}
	if err := a.past.load(); err != nil {
		o.Log.Warn("cannot read the past problems: reports lack them, unless another origin has them", "file", o.PastFile, "error", err)
	}
	return a
}

// Run sends alerts until ctx is done.
func (a *Announcer) Run(ctx context.Context) error {
	var running sync.WaitGroup
	running.Go(func() { _ = a.saver.Run(ctx) }) // it never fails
	running.Go(func() { a.past.keepSaved(ctx) })
	running.Go(func() { a.watch(ctx) })
	for range loop.OnBeat(ctx, tick) {
		cfg := a.o.Config()
		if outside.IsClosed() { // else its messages would wait in the outboxes until it is production
			cfg = config.Alerts{}
		}
		a.follow(cfg)
		a.flush(ctx, &running)
		a.beat(ctx, &running, cfg.Heartbeat)
	}
	running.Wait()
	if err := a.saver.Save(); err != nil { // a delivery may have ended last
		a.o.Log.Warn("cannot save which problems were announced: the next start may repeat or lose alerts", "file", a.o.File, "error", err)
	}
	if err := a.past.saver.Save(); err != nil {
		a.o.Log.Warn("cannot save the past problems: reports may lack the latest", "file", a.o.PastFile, "error", err)
	}
	return nil
}

// follow puts a config in force. A target that stays keeps its unsent messages.
func (a *Announcer) follow(cfg config.Alerts) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.election.stand(len(cfg.To) > 0 || cfg.Heartbeat != "")
	if slices.EqualFunc(a.outboxes, cfg.To, func(b *outbox, url string) bool { return b.url == url }) {
		return
	}
	var next []*outbox
	for _, url := range cfg.To {
		if i := slices.IndexFunc(a.outboxes, func(b *outbox) bool { return b.url == url }); i >= 0 {
			next = append(next, a.outboxes[i])
			continue
		}
		b := newOutbox(url)
		b.queue = a.restored[b.id()]
		next = append(next, b)
	}
	a.outboxes, a.restored = next, nil
}

// role returns what the node has to do now.
func (a *Announcer) role() role {
	if a.o.Deputy == nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.election.role()
	}
	if a.o.Deputy() {
		return inCharge
	}
	return watching
}

// watch looks for problems while there is somebody to tell, and less often for the chronicle alone.
func (a *Announcer) watch(ctx context.Context) {
	var next time.Time
	last := time.Now() // what is amiss only while a node starts is not kept
	for range loop.OnBeat(ctx, tick) {
		now := time.Now()
		switch {
		case len(a.o.Config().To) == 0 || a.role() == following:
			a.mu.Lock()
			a.tracker.forget()
			a.mu.Unlock()
			if a.o.Deputy == nil && now.Sub(last) >= recordEvery-tick/2 && a.past.looks() {
				last = now
				a.find(ctx, now)
			}
		case !now.Before(next):
			last, next = now, now.Add(lookEvery-tick/2)
			a.look(ctx, now)
		}
	}
}

// find calls [Options.Find], and has an origin keep what it finds.
func (a *Announcer) find(ctx context.Context, now time.Time) (found []status.Finding, complete bool) {
	found, complete = a.o.Find(ctx)
	if a.o.Deputy == nil && ctx.Err() == nil {
		a.past.see(now, sightingsOf(now, found, secretsOf(a.o.Config())))
	}
	return found, complete
}

func (a *Announcer) look(ctx context.Context, now time.Time) {
	found, complete := a.find(ctx, now)
	if ctx.Err() != nil { // the node's parts are stopping
		return
	}
	name, leads := a.o.Name(), a.role() == inCharge
	found = cleaned(found, secretsOf(a.o.Config()))
	fates := a.fates(ctx, now)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tracker.see(now, found, complete)
	if !leads && a.o.Deputy == nil { // an edge ends what it has begun
		return
	}
	began, ended := a.tracker.announce(now, leads)
	if len(began)+len(ended) == 0 {
		return
	}
	for i, f := range ended {
		if fate := fates[f.Key]; fate != "" {
			ended[i].Cause, ended[i].Text = fate+" "+f.Cause, fate+", not recovered. The problem was: "+f.Text
		}
	}
	m := newMessage(name, began, ended, a.tracker.open())
	a.o.Log.Info("sending an alert", "value", m.Subject)
	for _, b := range a.outboxes {
		a.enqueue(b, m)
	}
}

// fates returns [Options.Fate] by the keys of the problems whose ends may be announced now.
func (a *Announcer) fates(ctx context.Context, now time.Time) map[string]string {
	if a.o.Fate == nil {
		return nil
	}
	a.mu.Lock()
	ending := a.tracker.ended(now, true)
	a.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	all := map[string]string{}
	for _, f := range ending {
		if f.Kind == status.Channel && len(f.Names) == 1 {
			all[f.Key] = a.o.Fate(ctx, f.Names[0])
		}
	}
	return all
}

// Warnings says which targets do not take their messages, and what cannot be saved.
func (a *Announcer) Warnings() (all problem.List) {
	if err := a.past.saver.Err(); err != nil {
		all = append(all, problem.Newf(problem.PastProblemsUnsaved, "", "after a restart, reports would lack recent problems: %v", err))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range a.outboxes {
		if b.err != nil {
			all = append(all, problem.Newf(problem.AlertsUndelivered, b.id(),
				"alerts do not reach %s: %v (%s; weir alerts test)", b.name(), b.err, config.AlertsKey))
		}
	}
	if a.heartbeat.failures >= missedBeats {
		all = append(all, problem.Newf(problem.HeartbeatUndelivered, "",
			"the heartbeat does not reach its monitor: %v (%s)", a.heartbeat.err, config.HeartbeatKey))
	}
	if err := a.saver.Err(); err != nil {
		all = append(all, problem.Newf(problem.AlertsUnsaved, "", "a restart would repeat or lose alerts: %v", err))
	}
	return all
}

// Test sends a message to all targets at once, and requests the heartbeat.
func (a *Announcer) Test(ctx context.Context) (api.AlertTest, error) {
	cfg := a.o.Config()
	if len(cfg.To) == 0 && cfg.Heartbeat == "" {
		return api.AlertTest{}, api.BadRequest("there is nowhere to send alerts: set %s", config.AlertsKey)
	}
	a.follow(cfg)
	a.mu.Lock()
	outboxes := a.outboxes
	a.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	m := testMessage(a.o.Name())
	results := make([]api.AlertResult, len(outboxes))
	var urls []string
	for _, b := range outboxes {
		urls = append(urls, b.url)
	}
	shown := config.MaskedAlerts(urls)
	var sending sync.WaitGroup
	for i, b := range outboxes {
		sending.Go(func() {
			results[i] = api.AlertResult{Target: shown[i], Format: b.target.Format, Error: textOf(a.test(ctx, b, m))}
		})
	}
	var ofHeartbeat []api.AlertResult
	if cfg.Heartbeat != "" {
		err := explain(ctx, a.o.request(ctx, cfg.Heartbeat), cfg.Heartbeat)
		ofHeartbeat = []api.AlertResult{{Target: config.MaskedAlert(cfg.Heartbeat), Format: "heartbeat", Error: textOf(err)}}
	}
	sending.Wait()
	results = append(results, ofHeartbeat...)
	failed := slices.ContainsFunc(results, func(r api.AlertResult) bool { return r.Error != "" })
	return api.AlertTest{Passed: !failed, Targets: results}, nil
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
