package records

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	bolt "go.etcd.io/bbolt"

	"weir/internal/base/problem"
	"weir/internal/storage/disk"
)

// A Fallback is an earlier state of a DB, from which it can start when its file is lost.
type Fallback struct {
	Name  string                // for operators, as in "snapshot 2027-01-04-150000"
	Image func(io.Writer) error // writes what [DB.WriteImage] has written
	Later []Record              // some of the changes that were made afterwards
}

// prepareFallback writes the first sound fallback to a file, and reports whether there was one.
func (db *DB) prepareFallback(name string) bool {
	if db.opts.Fallbacks == nil {
		return false
	}
	for _, f := range db.opts.Fallbacks() {
		err := f.write(name)
		if err == nil {
			return true
		}
		db.opts.Log.Warn("the records cannot start from a snapshot", "value", f.Name, "error", errors.Join(err, os.RemoveAll(name)))
	}
	return false
}

// write makes a file of the fallback. It gets a new ID, as at an adoption, so the peer and the bucket expect none of the
// lost history of it, and give it their later changes without an operator.
func (f Fallback) write(name string) error {
	out, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := cmp.Or(f.Image(out), out.Sync(), out.Close()); err != nil {
		return err
	}
	b, err := openFile(name, os.OpenFile)
	if err != nil {
		return err
	}
	err = guarded(b.Update, func(tx *bolt.Tx) error {
		t := &txn{Tx: tx, run: newID(), kinds: map[string]bool{}, index: hashIndex{}}
		if t.bucket(metaBucket).Get([]byte(sourceKey)) != nil {
			return errors.New("it has the records of a fleet")
		}
		if err := json.Unmarshal(t.bucket(metaBucket).Get([]byte(identityKey)), &t.is); err != nil {
			return err
		}
		t.is.Former = t.is.ID
		t.is.First = cmp.Or(t.is.First, t.is.Former)
		t.is.ID = newID()
		t.is.Recovered = f.Name
		if err := cmp.Or(t.admit(t.is.Former), t.merge(f.Later, false)); err != nil {
			return err
		}
		return t.putJSON(metaBucket, identityKey, t.is)
	})
	return cmp.Or(err, b.Close())
}

// replaceLost sets a file aside that is damaged, empty or missing, and puts a fallback in its place. Without one, only a
// damaged file is set aside.
func (db *DB) replaceLost(why error) error {
	name := db.opts.File
	aside, next := name+damagedSuffix+newID(), name+".new"
	recovered := db.prepareFallback(next)
	if !recovered && !errors.Is(why, errDamaged) {
		return nil
	}
	db.opts.Log.Error("the file of records is lost, and is set aside: weir status says what the origin has started from", "file", aside, "error", why)
	err := os.Rename(name, aside)
	if errors.Is(err, fs.ErrNotExist) { // the warning lasts as long as that file
		err = os.WriteFile(aside, nil, 0o600)
	}
	if err != nil || !recovered {
		return err
	}
	return cmp.Or(os.Rename(next, name), disk.OS().SyncDir(filepath.Dir(name)))
}

// damageWarning says what the DB has started from in the place of a file that was set aside.
func (db *DB) damageWarning(aside string) problem.Problem {
	if is, _, _ := db.state(); is.Recovered != "" {
		return problem.New(problem.RecordsRecovered, aside,
			"the records were damaged, so the origin has started from "+is.Recovered+": check the later changes of subscribers, channels and videos "+
				"(weir store kept lists what edges have given back), and then delete "+aside)
	}
	return problem.New(problem.RecordsDamaged, aside,
		"the records were damaged, so added channels and the catalogue's entries may be missing: restore a backup, or delete "+aside+
			", and run weir store adopt if the peer or the bucket asks for it")
}

// A Birth is when a DB started empty, or its peer if that was earlier.
type Birth struct {
	At       time.Time
	Founder  string // the first ID of that peer; "": it was this DB
	Accepted bool   // it is known to be no replacement of a lost one, or its release noted no time
}

// Birth returns that of the DB.
func (db *DB) Birth() Birth {
	is, _, _ := db.state()
	return Birth{time.Unix(is.Born, 0), is.Founder, is.Accepted || is.Born == 0}
}

// AcceptBirth notes that the DB was meant to start empty.
func (db *DB) AcceptBirth() error {
	return db.update(func(t *txn) error {
		t.is.Accepted = true
		return nil
	})
}

// shareBirth gives the DB the birth of a peer whose records it takes.
func (db *DB) shareBirth(peer identity) error {
	if is, _, _ := db.state(); is.Born <= peer.Born && (is.Accepted || !peer.Accepted) {
		return nil
	}
	return db.update(func(t *txn) error {
		if peer.Born < t.is.Born {
			t.is.Born, t.is.Founder = peer.Born, cmp.Or(peer.Founder, peer.First, peer.ID)
		}
		t.is.Accepted = t.is.Accepted || peer.Accepted
		return nil
	})
}
