package backup

import (
	"bufio"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// format is the version of a backup's layout.
const format = 1

// A header is the first line of a manifest, as JSON. An entry follows on each further line.
type header struct {
	Format int       `json:"format"`
	Made   time.Time `json:"made"`
	Store  string    `json:"store,omitempty"` // the first ID of its records; "": it had none
	Key    string    `json:"key,omitempty"`   // the ID of its recovery key; "": nothing is encrypted
	Owner  owner     `json:"owner"`
}

// An entry is a directory, a file, or a further name of an earlier file.
type entry struct {
	path     string // begins with storePrefix, or is a key of [Store.others]
	link     string // the path of the earlier file
	mode     fs.FileMode
	size     int64
	modified int64 // in Unix nanoseconds
	sum      [sha256.Size]byte
}

const entryFormat = "%x %d %d %o %q %q\n"

func entryOf(path string, info fs.FileInfo) entry {
	if info.IsDir() {
		return entry{path: path, mode: fs.ModeDir | info.Mode().Perm()}
	}
	return entry{path: path, mode: info.Mode().Perm(), size: info.Size(), modified: info.ModTime().UnixNano()}
}

func (e entry) line() []byte {
	return fmt.Appendf(nil, entryFormat, e.sum, e.size, e.modified, uint32(e.mode), e.path, e.link)
}

func parseEntry(line string) (e entry, err error) {
	var sum []byte
	if _, err := fmt.Sscanf(line, entryFormat, &sum, &e.size, &e.modified, &e.mode, &e.path, &e.link); err != nil {
		return e, err
	}
	copy(e.sum[:], sum)
	if len(sum) != len(e.sum) || e.size < 0 || !isLocal(e.path) || e.link != "" && !isLocal(e.link) {
		return e, fmt.Errorf("the entry %.200q is invalid", e.path)
	}
	return e, nil
}

// isLocal is fs.ValidPath for names in any encoding.
func isLocal(path string) bool { return fs.ValidPath(strings.ToValidUTF8(path, "_")) }

func (e entry) hasContent() bool { return !e.mode.IsDir() && e.link == "" }

// A copyID names the copy of a file in one state. A file that changes gets another copy, so the former backup keeps its own.
type copyID [16]byte

func (e entry) id() copyID {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", e.size, e.modified, e.path))
	return copyID(sum[:])
}

// name returns where the copy is in a backup.
func (id copyID) name() string {
	text := hex.EncodeToString(id[:])
	return copiesDir + "/" + text[:2] + "/" + text
}

// readManifest calls each for all entries of a backup. Only its result says whether the manifest is intact.
func readManifest(dir *os.Root, each func(entry) error) (header, error) {
	return readManifestOf(directory{Root: dir}, each)
}

func readManifestOf(from source, each func(entry) error) (h header, err error) {
	name := filepath.Join(from.Name(), manifestFile)
	f, _, err := from.open(manifestFile)
	if err != nil {
		return h, err
	}
	defer f.Close()
	damaged := func(err error) error { return fmt.Errorf("%s is damaged: %w", name, err) }
	text, err := gzip.NewReader(f)
	if err != nil {
		return h, damaged(err)
	}
	lines := bufio.NewScanner(text)
	lines.Scan()
	if err := errors.Join(lines.Err(), json.Unmarshal(lines.Bytes(), &h)); err != nil {
		return h, damaged(err)
	}
	if h.Format != format && h.Format != encryptedFormat {
		return h, fmt.Errorf("%s has format %d, and this weir reads up to format %d: upgrade weir", name, h.Format, encryptedFormat)
	}
	for lines.Scan() {
		e, err := parseEntry(lines.Text())
		if err != nil {
			return h, damaged(err)
		}
		if err := each(e); err != nil {
			return h, err
		}
	}
	if err := lines.Err(); err != nil {
		return h, damaged(err)
	}
	return h, nil
}
