package trial

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/storage/seglog"
	"weir/playlist"
)

// logWithin is how long an origin may take to write the entry of a segment that it has listed.
const logWithin = 5 * time.Second

// freezeWhenLogged stops the process at the first moment at which its logs have an entry for all that the audiences have
// seen listed. It reports whether that was not at once.
//
// A kill before that moment takes a playlist back, as docs/internals/decisions/live-channels.md explains. It may still
// fall before the media are written, and before anything is synced.
func freezeWhenLogged(n *node, pid int, all ...*audience) (postponed bool) {
	signal := func(sig syscall.Signal) {
		if err := syscall.Kill(pid, sig); err != nil {
			n.Errorf("sending the origin the signal %v: %v", sig, err)
		}
	}
	signal(syscall.SIGSTOP)
	began := time.Now()
	for _, a := range all {
		for err := a.checkLog(); err != nil; err = a.checkLog() {
			if time.Since(began) > logWithin {
				a.say("not logged: %v", err)
				return true
			}
			postponed = true
			signal(syscall.SIGCONT)
			time.Sleep(5 * time.Millisecond)
			signal(syscall.SIGSTOP)
		}
	}
	return postponed
}

// accepts notes where a playlist ends. It reports false if the life that served it is over.
func (a *audience) accepts(life int64, rendition string, m *playlist.Media) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.n.life.Load() != life {
		return false
	}
	a.last[rendition] = m.Next() - 1
	return true
}

// checkLog returns an error unless the channel's log has the last entry of each playlist, or a later one.
func (a *audience) checkLog() error {
	log, has, err := seglog.Read(seglog.Options{FS: disk.OS(), Dir: filepath.Join(a.n.data(), "live", a.channel)})
	if err != nil {
		return err
	}
	defer log.Close()
	a.mu.Lock()
	defer a.mu.Unlock()
	for rendition, last := range a.last {
		if !slices.ContainsFunc(has.Entries, func(e seglog.Entry) bool { return e.Stream == rendition && e.Number >= last }) {
			return fmt.Errorf("the log lacks segment %d of %s", last, rendition)
		}
	}
	return nil
}
