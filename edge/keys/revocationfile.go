package keys

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"weir/internal/format/textfile"
	"weir/internal/storage/disk"
	"weir/token"
)

// A revocationFile keeps revocations over restarts. It starts with a JSON list of all of them; later
// ones are appended as lists on lines of their own, so that one more costs the same among ten and
// among a hundred thousand. Now and then it is rewritten as one list. Processes may share it, as
// the old and the new edge do during an upgrade.
type revocationFile struct {
	fs disk.FS

	mu    sync.Mutex // held while it is written
	name  string     // of the file that has all that was given to write; "": none has
	lines int        // behind the first list

	seen fs.FileInfo // the file as this process last read or wrote it; nil: there was none

	tried  time.Time     // when that list was last written, or could not be
	took   time.Duration // to write it
	failed error         // why it could not be
}

// keep writes added to the file called name: it appends them if the file has all others, else it
// writes all there are. The caller holds f.mu.
func (f *revocationFile) keep(name string, added []token.Revocation, all func() []token.Revocation) error {
	if f.name == name {
		if len(added) == 0 || f.append(added) == nil {
			return nil
		}
	}
	if f.failed != nil && time.Since(f.tried) < saveInterval/2 {
		return f.failed // each of thousands would try to write all
	}
	return f.write(name, all())
}

// write replaces the file by one with all revocations.
func (f *revocationFile) write(name string, all []token.Revocation) error {
	before, _ := os.Stat(f.name)
	began := time.Now()
	f.failed = disk.ReplaceShared(f.fs, name, revocationList(all))
	f.tried = time.Now()
	f.took = f.tried.Sub(began)
	if f.failed == nil {
		f.name, f.lines = name, 0
		f.changed(name)
		return nil
	}
	// A disk that has no room for all of them again may have it for one more.
	if now, err := os.Stat(name); err != nil || f.name != name || !os.SameFile(before, now) {
		f.name = ""
	}
	return f.failed
}

// append adds a line. Where that fails a part of it may be in the file, which then has to be
// rewritten.
func (f *revocationFile) append(added []token.Revocation) error {
	name := f.name
	f.name = ""
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(append([]byte("\n"), revocationList(added)...))
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	f.name = name
	f.lines++
	f.changed(name)
	return nil
}

// changed reports whether the file differs from what the last call saw.
func (f *revocationFile) changed(name string) bool {
	before := f.seen
	f.seen, _ = os.Stat(name)
	if before == nil || f.seen == nil {
		return before != f.seen
	}
	return !os.SameFile(before, f.seen) || before.Size() != f.seen.Size() || !before.ModTime().Equal(f.seen.ModTime())
}

// fragmented reports whether the file had better be rewritten as one list.
func (f *revocationFile) fragmented(now time.Time) bool {
	return f.lines > 0 && now.Sub(f.tried) >= maxDuty*f.took
}

func revocationList(all []token.Revocation) []byte {
	text, err := json.Marshal(all)
	if err != nil {
		panic("BUG: " + err.Error()) // only what Check let pass
	}
	return text
}

// readRevocations reads what an earlier run kept in a file; nothing, if there is none.
func readRevocations(name string) (all []token.Revocation, err error) {
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	text = textfile.UTF8(text)
	first := json.NewDecoder(bytes.NewReader(text))
	if err := first.Decode(&all); err != nil {
		return nil, err
	}
	rest := bytes.TrimSpace(text[first.InputOffset():])
	for len(rest) > 0 {
		var line []byte
		line, rest, _ = bytes.Cut(rest, []byte("\n"))
		var more []token.Revocation
		if err := json.Unmarshal(line, &more); err != nil {
			if len(rest) == 0 {
				break // cut off by a crash: no request to revoke these was answered yet
			}
			return nil, fmt.Errorf("behind the first list: %w", err)
		}
		all = append(all, more...)
	}
	return all, nil
}
