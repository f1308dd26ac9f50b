package membership

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/node/config"
)

// A store keeps the machine's state on its disk, and puts each change in force.
type store struct {
	faults     *faults
	dir        string
	transport  *Transport
	applyLayer func() (pending []string, _ error)

	state atomic.Pointer[state] // as it is on the disk, unless that is full; nil: the machine is alone

	// changing is held through each change of the state or the records, since one step often changes both. It guards
	// what follows.
	changing sync.Mutex
	unsaved  bool       // the disk has not taken the state
	held     *heldPorts // that a new machine tests; nil: none
	settled  derivation // has changed nothing, so it is not repeated: a layer may have thousands of channels
}

// A derivation is all that a layer depends on. The clock only decides whether an origin that has left is still the peer.
type derivation struct {
	from *state
	peer string
}

// change edits a copy of the state, stores it, and puts its layer in force. The caller holds st.changing.
func (st *store) change(edit func(*state)) error {
	was := st.state.Load()
	next := *was
	edit(&next)
	now := time.Now()
	peer, _ := next.View.peerOf(next.Self, now)
	step := derivation{was, peer.Key}
	isUnedited := reflect.DeepEqual(was, &next)
	if !next.hasLeft() && (!isUnedited || step != st.settled) { // one that has left drains with the config that it has
		next.derive(now)
	}
	if reflect.DeepEqual(was, &next) && !st.unsaved {
		if isUnedited {
			st.settled = step
		}
		return nil
	}
	if len(next.closedPorts()) < len(was.closedPorts()) {
		st.releasePorts()
	}
	if err := st.transport.use(&next); err != nil { // first, since the layer's clients need their tunnels at once
		return err
	}
	if err := next.write(st.dir); err != nil {
		if next.hasConfigOf(was) { // a removed machine is refused also on a full disk
			st.state.Store(&next)
			st.unsaved = true
		}
		return err
	}
	st.unsaved = false
	if !next.hasConfigOf(was) {
		if err := st.apply(); err != nil {
			return errors.Join(err, was.write(st.dir)) // the next start needs a layer that works
		}
	}
	st.state.Store(&next)
	return nil
}

// useEqualKeys replaces the shared keys by equal ones, with which later comparisons then end at once. The caller holds
// st.changing.
func (st *store) useEqualKeys(keys config.Layer) {
	next := *st.state.Load()
	if reflect.ValueOf(keys).UnsafePointer() != reflect.ValueOf(next.Shared.Keys).UnsafePointer() {
		next.Shared.Keys = keys
		st.state.Store(&next)
	}
}

// apply puts the stored layer in force. The caller holds st.changing.
func (st *store) apply() error {
	st.releasePorts()
	pending, err := st.applyLayer()
	if err != nil {
		return err
	}
	// The node makes its parts anew for these by itself.
	pending = slices.DeleteFunc(pending, func(key string) bool {
		return strings.Contains(key, "database") || strings.Contains(key, "fleet.") || strings.HasPrefix(key, "encoder.")
	})
	var waiting error
	if len(pending) > 0 {
		waiting = errors.New(strings.Join(pending, ", "))
	}
	st.faults.report(context.Background(), restartNeeded, waiting)
	return nil
}

// releasePorts frees the ports for the listeners that they stood in for. The caller holds st.changing.
func (st *store) releasePorts() {
	if st.held != nil {
		st.held.release()
		st.held = nil
	}
}

// inFleet reports whether the service has a database.
func (st *store) inFleet() bool {
	s := st.state.Load()
	return s != nil && s.View.Database.URL != ""
}
