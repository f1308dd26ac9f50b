package territories

import (
	"context"
	"sync"
	"time"

	"weir/internal/storage/records"
)

// An InputLog reads what [Registry.NoteInputs] has stored, for what else passes from an input to its channel.
type InputLog struct {
	feed *records.Feed

	mu       sync.Mutex // guards the rest
	inputs   map[string]pastInputs
	revision uint64
}

// NewInputLog returns an InputLog that has read nothing yet.
func NewInputLog(store records.Store) *InputLog {
	l := &InputLog{inputs: map[string]pastInputs{}}
	l.feed = records.NewFeed(store, inputsKind, func(page []records.Record) {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, rec := range page {
			l.inputs[rec.Key] = decodeInputs(rec)
			l.revision++
		}
	})
	return l
}

// Of returns the titles that have been inputs of a channel, each with a time after which the channel has no media of it.
func (l *InputLog) Of(title string) map[string]time.Time {
	l.catchUp()
	l.mu.Lock()
	defer l.mu.Unlock()
	until := make(map[string]time.Time, len(l.inputs[title]))
	for input, past := range l.inputs[title] {
		until[input] = past.Until
	}
	return until
}

// Revision rises whenever Of may have another result.
func (l *InputLog) Revision() uint64 {
	l.catchUp()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.revision
}

func (l *InputLog) catchUp() {
	if l.feed.Behind() {
		_ = l.feed.Sync(context.Background()) // the Registry reports that, and these are the last that could be read
	}
}
