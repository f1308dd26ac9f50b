package ledger

import (
	"context"
	"slices"
	"strings"
	"sync"

	"weir/edge/internal/fanout"
)

// relayField lists members, separated by spaces. In a request they are those to which the receiver
// is to relay the records. In the response they are those that have applied all that the request names.
const relayField = "Weir-Relay"

// syncAll sends new records to every member. Records that are issued during a pass share the next one.
func (l *Ledger) syncAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || l.syncs == 2 {
		return
	}
	l.syncs++
	if l.syncs > 1 {
		return
	}
	l.work.Go(func() {
		for more := true; more; {
			fanout.Each(l.ctx, l.opts.Members.Others(), l.syncGroup, l.sync)
			l.mu.Lock()
			l.syncs--
			more = l.syncs > 0
			l.mu.Unlock()
		}
	})
}

// syncGroup sends new records to a group through its first member, and returns the members that have
// not acknowledged them.
func (l *Ledger) syncGroup(ctx context.Context, group []string) (left []string) {
	l.mu.Lock()
	marks := l.marks()
	group = slices.DeleteFunc(group, func(name string) bool { return l.syncing[name] }) // a silent member delays one pass, not each
	l.mu.Unlock()
	if len(group) > 0 {
		_, _ = l.exchange(ctx, group[0], group[1:]...) // after an error all are left
	}
	return slices.DeleteFunc(group, func(name string) bool { return l.hasAcknowledged(name, marks) })
}

// relay sends the named members the records that they lack, and returns those that have applied all
// records up to marks.
func (l *Ledger) relay(ctx context.Context, field string, marks []runProgress) (applied string) {
	ctx, cancel := context.WithTimeout(ctx, fanout.RelayTime)
	defer cancel()
	names := strings.Fields(field)
	names = names[:min(len(names), fanout.Direct)]
	var wg sync.WaitGroup
	for _, name := range names {
		wg.Go(func() { _ = l.Catch(ctx, name) }) // the sender retries those that fail
	}
	wg.Wait()
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return !l.hasAcknowledged(name, marks) }), " ")
}

// relayed notes which members of a group have applied all records up to marks, by their relay's response.
func (l *Ledger) relayed(group []string, field string, marks []runProgress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name := range strings.FieldsSeq(field) {
		if !slices.Contains(group, name) {
			continue
		}
		acks := make(map[runID]uint64, len(marks))
		for _, m := range marks {
			acks[m.id] = max(m.received, l.acks[name][m.id])
		}
		l.acks[name] = acks
	}
	l.signal()
}

// hasAcknowledged reports whether a member has applied all records that marks count as received.
func (l *Ledger) hasAcknowledged(name string, marks []runProgress) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(marks, func(m runProgress) bool { return l.acks[name][m.id] < m.received })
}

// marks returns this node's progress. The caller holds l.mu.
func (l *Ledger) marks() []runProgress {
	marks := make([]runProgress, 0, len(l.runs))
	for id, r := range l.runs {
		marks = append(marks, runProgress{id, r.first, r.received, r.applied})
	}
	return marks
}
