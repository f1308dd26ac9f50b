package recording

import (
	"crypto/rand"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"

	"weir/internal/storage/disk"
)

const (
	ownPrefix  = "own."
	peerPrefix = "peer."
	maxPeers   = 64
)

// Owners are the stores whose recordings count as this origin's: its own, and those that its pair has or once had.
// Each has a random ID, and an empty file in owners/. The zero Owners is that of an origin without a store.
//
// The identity of the records cannot stand in: it changes with an adoption, and takes in all stores that share a bucket.
type Owners struct {
	ID  string
	fs  disk.FS
	dir string

	mu    sync.Mutex // guards peers
	peers []string
}

// Owners reads the owners of the Store's recordings, and gives a new Store its ID. After an error they last as long as
// the process.
func (s *Store) Owners() (o *Owners, err error) {
	o = &Owners{fs: s.dir.FS, dir: path.Join(s.dir.Dir, "owners")}
	err = o.fs.MkdirAll(o.dir)
	infos, unread := o.fs.ReadDir(o.dir)
	for _, i := range infos {
		if id, ok := strings.CutPrefix(i.Name, ownPrefix); ok && validID(id) {
			o.ID = id
		} else if id, ok := strings.CutPrefix(i.Name, peerPrefix); ok {
			o.peers = append(o.peers, id)
		}
	}
	err = errors.Join(err, unread)
	if o.ID == "" {
		o.ID = rand.Text()
		if err == nil {
			err = o.store(ownPrefix + o.ID)
		}
	}
	return o, err
}

func validID(id string) bool {
	return id != "" && len(id) <= 64 && strings.Trim(id, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

func (o *Owners) store(name string) error {
	f, err := o.fs.Create(path.Join(o.dir, name))
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), o.fs.SyncDir(o.dir))
}

// Peers returns the IDs of the other stores. The caller must not change them.
func (o *Owners) Peers() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.peers
}

// Has reports whether a store is among the owners.
func (o *Owners) Has(id string) bool { return id == o.ID || slices.Contains(o.Peers(), id) }

// AddPeers adds stores, and forgets the oldest beyond maxPeers. It waits for the disk. After an error only memory has them.
func (o *Owners) AddPeers(ids ...string) (err error) {
	for _, id := range ids[max(0, len(ids)-maxPeers):] {
		o.mu.Lock()
		adds := validID(id) && id != o.ID && !slices.Contains(o.peers, id)
		if adds {
			o.peers = append(slices.Clip(o.peers), id)
		}
		forgotten := o.peers[:max(0, len(o.peers)-maxPeers)]
		o.peers = o.peers[len(forgotten):]
		o.mu.Unlock()
		if adds && o.fs != nil {
			for _, old := range forgotten {
				err = errors.Join(err, o.fs.Remove(path.Join(o.dir, peerPrefix+old)))
			}
			err = errors.Join(err, o.store(peerPrefix+id))
		}
	}
	return err
}
