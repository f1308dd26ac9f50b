package scale

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/storage/records"
	"weir/internal/storage/records/recordstest"
	"weir/internal/transport/web"
)

const (
	// The model of PostgreSQL assumes these times. A transaction takes four queries: it begins, reads, writes and commits.
	queryTime, rowTime   = time.Millisecond, 10 * time.Microsecond
	queriesOfTransaction = 4
	databaseTimeout      = 5 * time.Second // after which a query to a dead database fails

	profileConnections = 4   // of each origin, as in package postgres
	rowsOfPage         = 500 // likewise

	lastPlaybacksPrefix = "last /" // of their keys, as in package profiles

	pageTime = time.Duration(rowsOfPage * cpuPerRow * float64(time.Second)) // of one core
)

var errDatabase = &web.Error{Status: http.StatusServiceUnavailable, Reason: "database", Err: errors.New("the database does not respond")}

// A database is the fleet's PostgreSQL. It is in no zone.
type database struct {
	dead atomic.Bool // it drops all packets

	records            *records.DB // stands for the origins' copies too, so it stays readable
	leases             recordstest.MemoryLeases
	profiles, activity storedRows
}

// reach returns an error if the database is dead, after as long as an origin takes to notice.
func (d *database) reach(ctx context.Context) error {
	if !d.dead.Load() {
		return nil
	}
	backoff.Sleep(ctx, databaseTimeout)
	return errDatabase
}

// Hold implements [records.Leases].
func (d *database) Hold(ctx context.Context, l records.Lease) (holder string, err error) {
	if err := d.reach(ctx); err != nil {
		return "", err
	}
	return d.leases.Hold(ctx, l)
}

// Leases implements [records.Leases].
func (d *database) Leases(ctx context.Context, kind string, keys ...string) ([]records.Lease, error) {
	if err := d.reach(ctx); err != nil {
		return nil, err
	}
	return d.leases.Leases(ctx, kind, keys...)
}

// Drop implements [records.Leases].
func (d *database) Drop(ctx context.Context, kind, key, holder string) error {
	if err := d.reach(ctx); err != nil {
		return err
	}
	return d.leases.Drop(ctx, kind, key, holder)
}

// storedRows are the content of a table.
type storedRows struct {
	mu     sync.Mutex        // guards what follows
	values map[string][]byte // nil for a row that was removed
	order  []string          // the keys, as they were added
}

// get needs s.mu.
func (s *storedRows) get(keys []string) [][]byte {
	values := make([][]byte, len(keys))
	for i, key := range keys {
		values[i] = s.values[key]
	}
	return values
}

// set needs s.mu.
func (s *storedRows) set(key string, value []byte) {
	_, known := s.values[key]
	if !known && value == nil {
		return
	}
	if s.values == nil {
		s.values = map[string][]byte{}
	}
	if !known {
		s.order = append(s.order, key)
	}
	s.values[key] = value
}

// A table is one origin's access to some rows.
type table struct {
	origin      *machine
	connections chan struct{} // has an element for each that is in use
	rows        *storedRows
}

// query waits for a connection and for the database, and charges the origin for the rows.
func (t table) query(ctx context.Context, queries, rows int) error {
	w := t.origin.w
	select {
	case t.connections <- struct{}{}:
		defer func() { <-t.connections }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := w.database.reach(ctx); err != nil {
		return err
	}
	if !backoff.Sleep(ctx, time.Duration(queries)*queryTime+time.Duration(rows)*rowTime) {
		return context.Cause(ctx)
	}
	w.post(func() {
		t.origin.charge(cpuPerRow * float64(rows))
		w.record.add(Rows, rows)
	})
	return nil
}

// chargeShards charges the origin for the bytes of rows that have last playbacks, and notes all that such rows have cost.
func (t table) chargeShards(keys []string, values [][]byte, cpuPerByte float64) {
	if len(keys) == 0 || !strings.HasPrefix(keys[0], lastPlaybacksPrefix) {
		return
	}
	work := 0.0
	for i, value := range values {
		if keys[i] != lastPlaybacksPrefix { // the head has only checksums
			work += cpuPerByte * float64(len(value))
		}
	}
	withRows := work + cpuPerRow*float64(len(keys))
	t.origin.w.post(func() {
		t.origin.charge(work)
		t.origin.use.LastPlaybacks += withRows
	})
}

// Get implements [records.Table].
func (t table) Get(ctx context.Context, keys []string) ([][]byte, error) {
	if err := t.query(ctx, 1, len(keys)); err != nil {
		return nil, err
	}
	t.rows.mu.Lock()
	defer t.rows.mu.Unlock()
	values := t.rows.get(keys)
	t.chargeShards(keys, values, cpuPerReadByte)
	return values, nil
}

// Update implements [records.Table].
func (t table) Update(ctx context.Context, keys []string, change func(values [][]byte)) error {
	if err := t.query(ctx, queriesOfTransaction, len(keys)); err != nil {
		return err
	}
	t.rows.mu.Lock()
	defer t.rows.mu.Unlock()
	values := t.rows.get(keys)
	change(values)
	t.chargeShards(keys, values, cpuPerRewrittenByte)
	for i, key := range keys {
		t.rows.set(key, values[i])
	}
	return nil
}

// Scan implements [records.Table]. A cursor is a place in the order of the rows.
func (t table) Scan(ctx context.Context, cursor string, keysOnly bool) (page []records.Row, next string, err error) {
	if err := t.query(ctx, 1, 0); err != nil {
		return nil, "", err
	}
	// A sweep is one goroutine, so it has one core for the rows of the page before.
	if cursor != "" && !backoff.Sleep(ctx, pageTime) {
		return nil, "", context.Cause(ctx)
	}
	at, _ := strconv.Atoi(cursor) // "" is the start
	t.rows.mu.Lock()
	defer t.rows.mu.Unlock()
	for ; at < len(t.rows.order) && len(page) < rowsOfPage; at++ {
		key := t.rows.order[at]
		switch value := t.rows.values[key]; {
		case value == nil:
		case keysOnly:
			page = append(page, records.Row{Key: key})
		default:
			page = append(page, records.Row{Key: key, Value: value})
		}
	}
	return page, strconv.Itoa(at), nil
}
