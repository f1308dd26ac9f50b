package recording

import (
	"slices"
	"strconv"
	"strings"

	"weir/internal/storage/seglog"
)

// An origin that follows another may record a number a second time. The log ties a body to its entry by stream and
// number alone, so each round over numbers that it has seen is a stream of its own: {rendition}/{round}. No crash
// and no order of writes can then put the media of one record under the name of another. The latest round counts.

// roundSeparator stands between the name of a rendition, which never has it, and the number of a round.
const roundSeparator = "/"

// rounds is how far the numbers of a rendition were recorded.
type rounds struct {
	end    uint64 // above all numbers so far
	latest uint64 // round; 0: no number was recorded twice
	next   uint64 // the least number that the latest round may take
}

// streamFor returns the stream of the log under which a number of a rendition is recorded this time.
func (r *Recorder) streamFor(rendition string, number uint64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, stream := r.rounds[rendition], rendition
	if number < p.end {
		if number < p.next {
			p.latest++
		}
		stream += roundSeparator + strconv.FormatUint(p.latest, 10)
	}
	p.end, p.next = max(p.end, number+1), number+1
	r.rounds[rendition] = p
	return stream
}

// parseStream is the reverse of streamFor.
func parseStream(stream string) (rendition string, round uint64) {
	rendition, digits, again := strings.Cut(stream, roundSeparator)
	if again {
		round, _ = strconv.ParseUint(digits, 10, 63) // what no origin wrote is the first round
	}
	return rendition, round
}

// rounds returns how far the numbers of each rendition were recorded.
func (r *Restored) rounds() map[string]rounds {
	all := map[string]rounds{}
	for name, entries := range r.entries {
		var p rounds
		for _, e := range entries {
			_, round := parseStream(e.Stream)
			p.end, p.latest = e.Number+1, max(p.latest, round)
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
