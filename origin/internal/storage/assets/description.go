package assets

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"weir/internal/storage/disk"
	"weir/origin/internal/input/paths"
	"weir/playlist"
)

const (
	// descriptionFile is the description of a programme, in its directory beside the links to log files. A
	// directory without one was never finished, or was removed.
	descriptionFile = "asset.json"
	maxDescription  = 4 << 20 // bytes
	maxRenditions   = 64
)

// A description is what is on disk of a programme beside its media, as JSON.
type description struct {
	Info Info `json:"info"`
	// ID tells the programme from others that had or will have its name. It is the same on both origins of a pair.
	ID           string                 `json:"id,omitempty"`
	Copied       bool                   `json:"copied,omitempty"` // from the other origin or the archive: no channel shares its files
	Epoch        string                 `json:"epoch"`
	Target       int                    `json:"target"` // seconds
	Multivariant playlist.Multivariant  `json:"multivariant"`
	Renditions   []renditionDescription `json:"renditions"`
	Files        []fileDescription      `json:"files"`
}

type renditionDescription struct {
	Name  string `json:"name"`
	First uint64 `json:"first"` // numbers of its segments
	Last  uint64 `json:"last"`
	Solo  bool   `json:"solo"` // every segment can be decoded without those before it
}

type fileDescription struct {
	ID    uint64 `json:"id"`
	Bytes int64  `json:"bytes"`
}

// has reports whether one of the renditions has its playlist at a URI of the multivariant playlist.
func (d *description) has(uri string) bool {
	return slices.ContainsFunc(d.Renditions, func(r renditionDescription) bool { return r.Name+"/index.m3u8" == uri })
}

var errUnfinished = errors.New("it has no description")

// idLength is the number of hexadecimal digits in an ID.
const idLength = 32

func newID() string {
	var id [idLength / 2]byte
	_, _ = rand.Read(id[:]) // never fails
	return hex.EncodeToString(id[:])
}

func validID(id string) bool {
	return len(id) == idLength && strings.Trim(id, "0123456789abcdef") == ""
}

// A programme's directory has its name. It is {name}.copy-{an ID} if another had the name when it came.
const (
	copyMark   = ".copy-"
	partSuffix = ".part" // of a directory that is not finished
)

// newDir returns the directory for another programme of a name.
func (l *Library) newDir(name string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dirs[name] != nil {
		name += copyMark + newID()
	}
	return l.dir(name)
}

// A folder is where the programmes are on disk.
type folder struct {
	fs   disk.FS
	root string // has a directory for each programme
}

func (x *folder) dir(base string) string { return path.Join(x.root, base) }

// readDescription reads the description in a directory; errUnfinished: it has none.
func (x *folder) readDescription(base string) (*description, error) {
	if strings.HasSuffix(base, partSuffix) {
		return nil, errUnfinished
	}
	name, id, copied := strings.Cut(base, copyMark)
	if !paths.ValidChannel(name) || copied && !validID(id) {
		return nil, errors.New("this is no asset's name")
	}
	infos, err := x.fs.ReadDir(x.dir(base))
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(infos, func(i disk.Info) bool { return i.Name == descriptionFile }) {
		return nil, errUnfinished
	}
	var is description
	if _, err := x.descriptionIn(x.dir(base)).Load(&is); err != nil {
		return nil, err
	}
	if is.Info.Asset != name || is.Target <= 0 || is.Epoch == "" || len(is.Renditions) > maxRenditions {
		return nil, fmt.Errorf("%s does not describe it", descriptionFile)
	}
	if !validID(is.ID) { // it was made before there were IDs
		sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", name, is.Epoch, is.Info.Made.UnixMilli()))
		is.ID = hex.EncodeToString(sum[:idLength/2])
	}
	return &is, nil
}

// writeDescription puts a description into the programme's directory: from then on it is there.
func (x *folder) writeDescription(dir string, is *description) error {
	return x.descriptionIn(dir).Save(*is)
}

func (x *folder) descriptionIn(dir string) *disk.StateFile[description] {
	return &disk.StateFile[description]{FS: x.fs, Name: path.Join(dir, descriptionFile), Indent: true, MaxSize: maxDescription}
}

// removeDescription keeps a restart from bringing a directory back, even without its record.
func (x *folder) removeDescription(d *directory) error {
	if err := x.fs.Remove(path.Join(d.dir, descriptionFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	d.bare = true
	return x.fs.SyncDir(d.dir)
}

// removeDir removes a directory of plain files, the description first: what is left after a
// crash is unfinished, not broken.
func (x *folder) removeDir(dir string) error {
	infos, err := x.fs.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	slices.SortStableFunc(infos, func(a, b disk.Info) int {
		switch {
		case a.Name == descriptionFile:
			return -1
		case b.Name == descriptionFile:
			return 1
		}
		return 0
	})
	for _, i := range infos {
		if err := x.fs.Remove(path.Join(dir, i.Name)); err != nil {
			return err
		}
		if i.Name == descriptionFile {
			if err := x.fs.SyncDir(dir); err != nil {
				return err
			}
		}
	}
	return x.fs.RemoveDir(dir)
}
