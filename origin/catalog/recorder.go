package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

const (
	waitForMedia  = 30 * time.Second // after a programme's end, if the channel is not published up to there
	waitForLeader = 2 * time.Minute  // before the origin that follows cuts what the leader has not
	retryEvery    = 10 * time.Second
	retryFor      = 10 * time.Minute
	maxShift      = 30 * time.Minute // by which the guide may move a programme beyond its own time
	forgetAfter   = 24 * time.Hour   // a recording whose film was removed
	offAirAfter   = 30 * time.Second // without new media

	// A programme that has left its time is looked for so far away. Further off it may be another day's episode.
	maxMove         = 20 * time.Hour
	maxPostponement = 365 * 24 * time.Hour // of an event, and so far ahead a recording can be planned
)

// A recorder cuts recordings when they are due. In a pair both origins know them, and the one that leads the channel
// cuts.
type recorder struct {
	opts    Options
	entries *entries
	view    func() *view
	warning atomic.Pointer[string]
	earlier atomic.Pointer[map[string]time.Time] // the starts that findEarlier has found
	missing map[string]time.Time                 // since when films of recordings are gone; only forgetRemoved uses it

	mu      sync.Mutex // guards cutting and failing
	cutting map[string]bool
	failing map[string]failure
}

type failure struct {
	err          error
	since, retry time.Time
}

// claim reserves a name until release, so that it is not cut twice, or cancelled while it is cut.
func (rec *recorder) claim(name string) (release func(), err error) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	if rec.cutting[name] {
		return nil, response.Errorf(http.StatusConflict, "busy", "recording %s is being cut", name)
	}
	rec.cutting[name] = true
	return func() {
		rec.mu.Lock()
		defer rec.mu.Unlock()
		delete(rec.cutting, name)
	}, nil
}

// get returns the entry of a recording.
func (rec *recorder) get(name string) entry { return rec.entries.get(recordingKey(name)) }

// replace sets a recording, or removes it if r is nil. The other origin may have changed it since that version was read.
func (rec *recorder) replace(name string, version int64, r *Recording) error {
	var v *value
	if r != nil {
		v = &value{Recording: r}
		if r.State == Failed && !r.Again {
			v.Expires = time.Now().Add(keepListed).UTC()
		}
	}
	changed := false
	err := rec.entries.update(func() (changes, error) {
		changed = rec.get(name).version != version
		if changed {
			return nil, response.Errorf(http.StatusConflict, "changed", "recording %s: %w", name, records.ErrChanged)
		}
		return changes{recordingKey(name): v}, nil
	})
	if err == nil || changed {
		rec.setFailure(name, failure{})
	}
	return err
}

func (rec *recorder) failureOf(name string) failure {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	return rec.failing[name]
}

func (rec *recorder) setFailure(name string, f failure) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.failing[name] = f
	if f.err == nil {
		delete(rec.failing, name)
	}
}

// add cuts a recording that is over, and remembers one that is not.
func (rec *recorder) add(ctx context.Context, r Recording) (Recording, error) {
	v, was := rec.view(), rec.get(r.Name)
	old := was.Recording
	repeated := old != nil && old.Channel == r.Channel && v.follow(*old).Start.Equal(r.Start)
	release, err := rec.claim(r.Name)
	if err != nil && repeated {
		return *old, nil
	} else if err != nil {
		return r, err
	}
	defer release()
	if repeated && rec.mayProlong(v, old) {
		again := old.reopened()
		return v.follow(*again), rec.replace(r.Name, was.version, again)
	}
	// The film of the programme before overlaps this one by its margin or its last segment, so r.is cannot tell.
	if f := v.film(r.Name); f != nil && !(repeated && r.is(f) && time.Now().After(r.End)) {
		return r, response.Errorf(http.StatusConflict, "asset_exists", "asset %s exists: choose another name", r.Name)
	} else if f != nil && old.State == Done {
		return *old, nil // with the margins that it was cut with
	}
	if old != nil && old.State == Pending && !repeated {
		return r, response.Errorf(http.StatusConflict, "asset_exists", "recording %s is pending for %.60q: cancel it, or choose another name", r.Name, old.Title)
	}
	if !rec.isOver(r, 0) {
		return r, rec.replace(r.Name, was.version, &r)
	}
	// It is not pending first, so the other origin does not cut it too.
	made, err := rec.cut(ctx, r, was.version)
	if err != nil && web.StatusOf(err) >= http.StatusInternalServerError { // a copy from the archive may take long
		return r, rec.replace(r.Name, was.version, &r)
	}
	return made, err
}

// mayProlong reports whether a programme has gone on after its recording was cut, and the DVR still has all of both.
func (rec *recorder) mayProlong(v *view, r *Recording) bool {
	c := v.table.get(r.Channel)
	return rec.opts.CutAgain != nil && v.hasGoneOn(r) && c != nil && time.Since(r.Start.Add(-r.Before)) < c.Keeps
}

// hasGoneOn reports whether a recording has its video, and its programme now ends later.
func (v *view) hasGoneOn(r *Recording) bool {
	return r.State == Done && r.is(v.film(r.Name)) && v.follow(*r).End.After(r.End)
}

// isOver reports whether all of a recording is published here. It waits for another origin for patience longer.
func (rec *recorder) isOver(r Recording, patience time.Duration) bool {
	end := r.End.Add(r.After)
	late := time.Since(end)
	if late < 0 || rec.opts.Elsewhere != nil && rec.opts.Elsewhere(r.Channel) {
		return false
	}
	until, wait := rec.opts.Published(r.Channel)
	if wait {
		late -= patience
	}
	return late >= waitForMedia || late >= 0 && (!until.Before(end) || r.Replay != nil) // nothing is added to a former event
}

// cut makes the film, unless an earlier attempt or the other origin has. The caller has claimed the name.
func (rec *recorder) cut(ctx context.Context, r Recording, version int64) (Recording, error) {
	if v := rec.view(); r.Again || !r.is(v.film(r.Name)) {
		// If the clock is far ahead, the programme may still be on. Its first part must not become the recording.
		if c := v.table.get(r.Channel); r.Replay == nil && c != nil && c.Keeps > 0 && time.Since(r.End.Add(r.After)) > c.Keeps {
			return r, response.Errorf(http.StatusConflict, "too_late", "by this origin's clock it ended more than %v ago (channels.%s.dvr)", c.Keeps, c.Name)
		}
		if err := rec.makeFilm(ctx, v, &r); err != nil {
			return r, err
		}
		rec.opts.Log.Info("programme recorded", "channel", r.Channel, "asset", r.Name)
	}
	if f := rec.view().film(r.Name); f != nil {
		covered := earlier(r.End, f.Start.Add(f.Duration)).Sub(later(r.Start, f.Start))
		r.Missing = (r.End.Sub(r.Start) - max(covered, 0)).Truncate(time.Second)
		if f.Gaps > 0 {
			r.Error = fmt.Sprintf("%d of its segments are gaps: the source, or the disk (store.dir), lost them", f.Gaps)
		}
		if r.Missing > 0 || f.Gaps > 0 {
			rec.opts.Log.Warn("a recording lacks media: the channel was off the air, or its DVR was too short "+
				"(channels.*.dvr, store.max, store.keep_free)",
				"channel", r.Channel, "asset", r.Name, "duration", r.Missing, "gaps", f.Gaps)
		}
	}
	r.State, r.Again = Done, false
	return r, rec.replace(r.Name, version, &r)
}

func (rec *recorder) makeFilm(ctx context.Context, v *view, r *Recording) error {
	o := &rec.opts
	start, end := r.Start.Add(-r.Before), r.End.Add(r.After)
	switch {
	case r.Again && v.film(r.Name) == nil: // an operator has removed it
		return nil
	case r.Again && v.table.get(r.Channel) == nil: // the video has more than is left of its channel
		return nil
	case r.Again && o.CutAgain != nil && r.is(v.film(r.Name)):
		return o.CutAgain(ctx, r.Name, r.Channel, start, end)
	case r.Replay != nil && o.Admit != nil: // first, so that it is never open to others
		if err := o.Admit(ctx, r.Name, *r.Replay); err != nil {
			return err
		}
	}
	return o.Cut(ctx, r.Name, r.Channel, start, end)
}

// follow returns a pending recording with the times that the guide has now: programmes overrun, are postponed,
// and are interrupted, and a channel's whole guide may be shifted.
func (v *view) follow(r Recording) Recording {
	c := v.table.get(r.Channel)
	if c == nil || r.Replay != nil {
		return r
	}
	isPlanned := r.State == Pending && !r.Again // else its video is cut, and the media do not move
	var best *Programme
	shifted := r
	if isPlanned && r.Shift != nil && *r.Shift != c.later {
		shifted.Start, shifted.End = r.Start.Add(c.later-*r.Shift), r.End.Add(c.later-*r.Shift)
		best = v.nearest(c, &shifted, maxShift)
	}
	if best == nil {
		best = v.nearest(c, &r, maxShift)
	}
	if best == nil && isPlanned && r.Reach > maxShift {
		best = v.nearest(c, &shifted, r.Reach)
	}
	if best == nil {
		return r
	}
	r.Start, r.End = best.Start, best.End
	r.take(v, c, best) // who plays in a final is known only days before
	if r.Shift != nil {
		r.Shift = new(c.later)
	}
	return r
}

// nearest returns the programme with a recording's title that overlaps it, or starts less than reach from it, or nil.
func (v *view) nearest(c *channel, r *Recording, reach time.Duration) (best *Programme) {
	for _, p := range v.sharing(c, r.Start.Add(-reach), r.End.Add(reach)) {
		if !r.hasTitleOf(&p) {
			continue
		}
		shift := p.Start.Sub(r.Start).Abs()
		near := shift < reach || p.Start.Before(r.End) && p.End.After(r.Start)
		if near && (best == nil || shift < best.Start.Sub(r.Start).Abs()) {
			best = &p
		} else if best != nil && p.Start.After(best.End) && p.Start.Before(r.End) { // it goes on after an interruption
			best.End = p.End
		}
	}
	return best
}

// findEarlier notes the planned recordings whose programmes have moved ahead. The others need no look until they are near.
func (rec *recorder) findEarlier() {
	v, found := rec.view(), map[string]time.Time{}
	for _, r := range v.recordings {
		if start := v.follow(*r).Start; r.State == Pending && start.Before(r.Start) {
			found[r.Name] = start
		}
	}
	rec.earlier.Store(&found)
}

// isNear reports whether a recording is pending, and may begin soon.
func (rec *recorder) isNear(r *Recording) bool {
	start := r.Start
	if moved := rec.earlier.Load(); moved != nil {
		start = cmp.Or((*moved)[r.Name], start)
	}
	return r.State == Pending && time.Until(start) < maxShift+r.Before
}

// describe returns a pending recording as it stands.
func (rec *recorder) describe(v *view, r Recording) Recording {
	r = v.follow(r)
	if f := rec.failureOf(r.Name); f.err != nil {
		r.Error = f.err.Error()
	} else if v.contents.Unavailable == nil {
		r.Error = rec.obstacle(v.table.get(r.Channel), &r)
	}
	return r
}

// obstacle returns what keeps a channel from giving a pending recording its media, or "". c is nil if it is gone.
func (rec *recorder) obstacle(c *channel, r *Recording) string {
	now := time.Now()
	switch {
	case c == nil:
		return "its channel is gone"
	case r.Replay != nil:
		return ""
	case c.Keeps <= 0:
		return "its channel no longer has a DVR"
	case c.Event.Stopped && c.airing == nil:
		return "its event is cancelled"
	case now.Sub(r.Start) < offAirAfter, now.After(r.End), rec.opts.Elsewhere != nil && rec.opts.Elsewhere(c.Name):
		return ""
	}
	if until, _ := rec.opts.Published(c.Name); now.Sub(until) >= offAirAfter {
		return "its channel is off the air"
	}
	return ""
}

// cutDue cuts the recordings that are over, and sets the warning.
func (rec *recorder) cutDue(ctx context.Context) {
	v := rec.view()
	if v.contents.Unavailable != nil { // the other origin may have cut or cancelled them
		return
	}
	var failed []string
	for _, r := range v.recordings {
		if rec.isNear(r) && ctx.Err() == nil {
			rec.attempt(ctx, r)
		} else if r.State == Failed {
			rec.reopen(r.Name)
		}
		if why := rec.failureOf(r.Name).err; r.State == Pending && why != nil {
			failed = append(failed, fmt.Sprintf("%s (%v; retrying)", r.Name, why))
		} else if r.State == Failed && r.isListed() {
			failed = append(failed, fmt.Sprintf("%s (%s)", r.Name, r.Error))
		}
	}
	if len(failed) == 0 {
		rec.warning.Store(nil)
		return
	}
	rec.warning.Store(new("recordings have failed, and weir vod recordings --cancel NAME forgets them: " + strings.Join(failed[:min(len(failed), 3)], ", ")))
}

// reopen makes a recording pending again that failed in what is now the future: the clock was ahead.
func (rec *recorder) reopen(name string) {
	if e := rec.get(name); e.Recording != nil && time.Until(e.Expires) > keepListed+time.Hour {
		r := *e.Recording
		r.State, r.Error = Pending, ""
		if rec.replace(name, e.version, &r) == nil { // else the next second tries again
			rec.opts.Log.Info("a recording that failed by a wrong clock is pending again", "channel", r.Channel, "asset", name)
		}
	}
}

func (rec *recorder) attempt(ctx context.Context, pending *Recording) {
	r, f := rec.view().follow(*pending), rec.failureOf(pending.Name)
	if !rec.isOver(r, waitForLeader) || time.Now().Before(f.retry) {
		return
	}
	release, err := rec.claim(r.Name)
	if err != nil {
		return // a request has it
	}
	defer release()
	was := rec.get(r.Name)
	if was.Recording != pending { // changed meanwhile
		return
	}
	if _, err = rec.cut(ctx, r, was.version); err == nil || errors.Is(err, records.ErrChanged) || ctx.Err() != nil {
		return
	}
	if f.err == nil {
		f.since = time.Now()
		rec.opts.Log.Warn("a programme cannot be recorded, retrying", "channel", r.Channel, "asset", r.Name, "error", err)
	}
	rec.setFailure(r.Name, failure{err, f.since, time.Now().Add(retryEvery)})
	if time.Since(f.since) >= retryFor {
		r.State, r.Error = Failed, err.Error()
		rec.opts.Log.Error("a programme was not recorded", "channel", r.Channel, "asset", r.Name, "error", errors.Join(err, rec.replace(r.Name, was.version, &r)))
	}
}

func (rec *recorder) cancel(name string) error {
	release, err := rec.claim(name)
	if err != nil {
		return err
	}
	defer release()
	if _, err := rec.entries.catchUp(); err != nil {
		return err
	}
	was := rec.get(name)
	switch r := was.Recording; {
	case r == nil:
		return response.Errorf(http.StatusNotFound, "no_such_recording", "there is no recording %s", response.Quote(name))
	case r.State == Done:
		return response.Errorf(http.StatusConflict, "recorded", "recording %s is done: remove its asset instead", name)
	case r.Again: // the video that it has keeps its details
		done := *r
		done.State, done.Again, done.Error = Done, false, ""
		return rec.replace(name, was.version, &done)
	}
	return rec.replace(name, was.version, nil)
}

// forgetRemoved removes recordings whose films have been gone for long. Until then the film may be on its way from the
// other origin, and needs its title.
func (rec *recorder) forgetRemoved() {
	err := rec.entries.update(func() (changes, error) {
		v, missing, all := rec.view(), map[string]time.Time{}, changes{}
		for _, r := range rec.entries.recordings(true) {
			if r.State != Done || r.is(v.film(r.Name)) {
				continue
			}
			missing[r.Name] = cmp.Or(rec.missing[r.Name], time.Now())
			if time.Since(missing[r.Name]) > forgetAfter {
				all[recordingKey(r.Name)] = nil
			}
		}
		rec.missing = missing
		return all, nil
	})
	if err != nil {
		rec.opts.Log.Warn("recordings whose assets were removed stay in store.dir", "error", err)
	}
}
