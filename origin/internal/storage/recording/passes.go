package recording

import (
	"slices"
	"strconv"
	"strings"

	"weir/internal/storage/seglog"
)

// An origin that follows another may record a number a second time. The log ties a body to its entry by stream and
// number alone, so each pass over numbers that it has seen is a stream of its own: {rendition}/{pass}. No crash
// and no order of writes can then put the media of one record under the name of another. The latest pass counts.

// passMark stands between the name of a rendition, which never has it, and the number of a pass.
const passMark = "/"

// passes is how far the numbers of a rendition were recorded.
type passes struct {
	end    uint64 // above all numbers so far
	latest uint64 // pass; 0: no number was recorded twice
	next   uint64 // the least number that the latest pass may take
}

// streamFor returns the stream of the log under which a number of a rendition is recorded this time.
func (r *Recorder) streamFor(rendition string, number uint64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, stream := r.passes[rendition], rendition
	if number < p.end {
		if number < p.next {
			p.latest++
		}
		stream += passMark + strconv.FormatUint(p.latest, 10)
	}
	p.end, p.next = max(p.end, number+1), number+1
	r.passes[rendition] = p
	return stream
}

// parseStream is the reverse of streamFor.
func parseStream(stream string) (rendition string, pass uint64) {
	rendition, digits, again := strings.Cut(stream, passMark)
	if again {
		pass, _ = strconv.ParseUint(digits, 10, 63) // what no origin wrote is the first pass
	}
	return rendition, pass
}

// passes returns how far the numbers of each rendition were recorded.
func (r *Restored) passes() map[string]passes {
	all := map[string]passes{}
	for name, entries := range r.entries {
		var p passes
		for _, e := range entries {
			_, pass := parseStream(e.Stream)
			p.end, p.latest = e.Number+1, max(p.latest, pass)
		}
		p.next = p.end
		all[name] = p
	}
	return all
}

// Current returns written without the segments whose numbers were recorded again since. The publisher calls it in
// EndWrite, under the lock under which it calls Put.
func (r *Recorder) Current(written []Written) []Written {
	later := map[seglog.Key]bool{}
	for _, k := range r.backlog.repeats() {
		k.Stream, _ = parseStream(k.Stream)
		later[k] = true
	}
	current := make([]Written, 0, len(written))
	for _, w := range slices.Backward(written) {
		if k := (seglog.Key{Stream: w.Rendition, Number: w.Number}); !later[k] {
			later[k], current = true, append(current, w)
		}
	}
	slices.Reverse(current)
	return current
}
