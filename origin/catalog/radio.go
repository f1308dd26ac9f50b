package catalog

import "time"

func radioKey(channel string) string { return "radio/" + channel }

// MarkRadios lists channels as radio stations until they are published with video. They need not be listed yet.
func (c *Catalog) MarkRadios(channels []string) error {
	all := changes{}
	for _, name := range channels {
		all[radioKey(name)] = &value{Radio: true}
	}
	return c.entries.update(func() (changes, error) { return all, nil })
}

// radios records which channels are published without video. So they stay radio stations while they are off the air,
// and other origins list them as such.
type radios struct {
	opts    Options
	entries *entries
	view    func() *view

	next   map[string]nextCheck // of the channels that run
	failed bool
}

// A nextCheck comes soon at first, since a channel's video may begin after its audio.
type nextCheck struct {
	at    time.Time
	pause time.Duration
}

func (r *radios) check() {
	now, found := time.Now(), changes{}
	table, was := r.view().table, r.next
	r.next = make(map[string]nextCheck, len(was))
	running := r.opts.Running()
	for _, name := range running {
		if table.get(name) == nil {
			continue
		}
		last := was[name]
		if now.Before(last.at) {
			r.next[name] = last
			continue
		}
		radio, published := r.opts.Radio(name)
		if !published { // in a fleet idle channels run too: however many there are, they cost 1000 calls a second
			r.next[name] = nextCheck{at: now.Add(time.Duration(len(running)) * time.Millisecond)}
			continue
		}
		pause := min(max(2*last.pause, time.Second), time.Minute)
		r.next[name] = nextCheck{now.Add(pause), pause}
		if key := radioKey(name); radio != r.entries.get(key).Radio {
			found[key] = nil
			if radio {
				found[key] = &value{Radio: true}
			}
		}
	}
	if len(found) == 0 {
		return
	}
	err := r.entries.update(func() (changes, error) { return found, nil })
	if err != nil && !r.failed {
		r.opts.Log.Warn("the catalogue cannot record which channels are radio stations", "error", err)
	}
	r.failed = err != nil
}
