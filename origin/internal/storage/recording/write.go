package recording

import (
	"errors"
	"slices"

	"weir/internal/storage/seglog"
	"weir/origin/internal/input/pushed"
)

// How a Recorder writes to its log. An entry is announced before its media are written: what the log has no
// entry of when the process is killed would be listed by a successor with another length, or not at once,
// which takes back what viewers saw.

// announce has the log take the entries that it has not got, and states.
func announce(l *seglog.Log, states map[string][]byte, batch []pending) error {
	var entries []seglog.Entry
	blobs := map[string][]byte{}
	for i := range batch {
		if p := &batch[i]; !p.announced {
			entries = append(entries, p.entry)
			if p.entry.Blob != "" {
				blobs[p.entry.Blob] = p.init
			}
		}
	}
	if len(states)+len(entries) == 0 {
		return nil
	}
	return l.Announce(states, entries, blobs)
}

// announceWaiting announces the segments that wait behind the batch. Those that the log does not accept now
// are announced with the next batch.
func (r *Recorder) announceWaiting(l *seglog.Log) {
	if list := r.backlog.unannounced(); len(list) > 0 && announce(l, nil, list) == nil {
		r.backlog.announced(list)
	}
}

// writeAhead has the log take what is published before the channel's turn to be synced: a process that is
// killed leaves it to the next. It reports false where nothing may wait for that turn.
func (r *Recorder) writeAhead() bool {
	l := r.disk.Load()
	if l == nil || r.backlog.isUrgent() {
		return false
	}
	r.doTasks(l)
	r.batch = r.backlog.fill(r.batch)
	if err := r.append(l, r.batch, nil); err != nil {
		r.backlog.putBack(r.batch, nil)
		r.batch = nil
		r.note(err)
		return true
	}
	r.announceWaiting(l)
	r.backlog.lighten(r.batch)
	return true
}

// append has the log take a batch, as far as it has not got it, and states.
func (r *Recorder) append(l *seglog.Log, batch []pending, states []state) error {
	values := make(map[string][]byte, len(states))
	for _, s := range states {
		values[s.key] = s.value
	}
	err := announce(l, values, batch)
	if errors.Is(err, seglog.ErrTooLarge) {
		r.backlog.strip(batch)
		err = announce(l, values, batch)
	}
	if err != nil {
		return err
	}
	for i := range batch {
		p := &batch[i]
		p.announced = true
		if p.media == nil || !p.entry.Body.IsZero() {
			continue
		}
		ref, err := p.write(l)
		if errors.Is(err, seglog.ErrNotAnnounced) { // it waited for longer than two files last, as on a disk that hung
			p.announced = false
			if err = announce(l, nil, batch[i:i+1]); err != nil {
				return err
			}
			p.announced = true
			ref, err = p.write(l)
		}
		if errors.Is(err, seglog.ErrNotAnnounced) { // after too many failures
			r.m.lost.Inc()
			continue
		}
		if err != nil {
			return err
		}
		p.entry.Body = ref
		r.announceWaiting(l) // large bodies take a while
	}
	return nil
}

// write has the log take the media.
func (p *pending) write(l *seglog.Log) (seglog.Ref, error) {
	pieces := slices.Collect(func(yield func([]byte) bool) { pushed.EachView(p.media, yield) })
	return l.BodyOf(p.entry.Stream, p.entry.Number, pieces)
}

// sync writes a batch and makes it durable. held is how many bytes of it are still in memory.
func (r *Recorder) sync(l *seglog.Log, batch []pending, states []state) (held int64, err error) {
	if err := r.append(l, batch, states); err != nil {
		return 0, err
	}
	r.flush(l)
	if err := l.Flushed(); err != nil {
		again := unsynced(err)
		for i := range batch {
			if p := &batch[i]; again[p.entry.Key()] {
				p.entry.Body = seglog.Ref{}
				if p.media == nil {
					r.m.lost.Inc()
				}
			}
		}
		return 0, err
	}
	for i := range batch {
		held += batch[i].size()
	}
	return held, nil
}

// flush waits for the disk, and announces meanwhile what is published.
func (r *Recorder) flush(l *seglog.Log) {
	over, woken := l.Flush(), false
	for {
		select {
		case <-over:
			if woken { // for what was not looked at here
				r.stir()
			}
			return
		case <-r.wake:
			woken = true
			r.announceWaiting(l)
		}
	}
}

// unsynced returns the bodies that may not be there after a Sync that failed: they are to be written again.
func unsynced(err error) map[seglog.Key]bool {
	again := map[seglog.Key]bool{}
	var note func(error)
	note = func(err error) {
		switch e := err.(type) { // several are joined
		case *seglog.SyncError:
			for _, k := range e.Bodies {
				again[k] = true
			}
		case interface{ Unwrap() []error }:
			for _, one := range e.Unwrap() {
				note(one)
			}
		case interface{ Unwrap() error }:
			note(e.Unwrap())
		}
	}
	note(err)
	return again
}
