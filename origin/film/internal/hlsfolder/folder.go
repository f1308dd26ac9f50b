// Package hlsfolder checks a folder of HLS files and describes the video in it.
//
// It reads only what the top playlist leads to, and the extras, and nothing outside the folder. Media stay as they are.
// Playlists lose a byte order mark and CR, their URIs get one spelling, and a target duration that is too low is raised.
// An error names the step and the file.
package hlsfolder

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/origin/film/internal/manifest"
)

// Files that have the same name in every video.
const (
	Index      = "index.m3u8" // always a multivariant playlist
	Poster     = "poster.jpg"
	Thumbnails = "thumbnails.vtt"
	Chapters   = "chapters.json"
)

// maxFiles allows a day in ten renditions with segments of two seconds.
const maxFiles = 500_000

// A Folder is a video that has passed the check.
type Folder struct {
	Details
	Duration                         time.Duration
	Bytes                            int64
	Renditions, Languages, Subtitles []string
	Subtitled                        bool            // also if its subtitles have no language
	Files                            []manifest.File // sorted by path
	Digest                           []byte          // SHA-256 of the bytes of all files

	fsys  fs.FS
	files map[string]*file // by the path that viewers request
}

// A file is one that the video needs.
type file struct {
	manifest.File
	source string // its path in the folder, without symbolic links
	text   []byte // what is stored instead of the source's bytes; nil: those
	size   int64  // before it is read
	summed bool
}

// Has reports whether the video has a file.
func (f *Folder) Has(path string) bool { return f.files[path] != nil }

// Open returns the bytes that are to be stored at one of the paths of Files.
func (f *Folder) Open(path string) (io.ReadCloser, error) {
	x := f.files[path]
	if x.text != nil {
		return io.NopCloser(bytes.NewReader(x.text)), nil
	}
	return f.fsys.Open(x.source)
}

// A checker has the state of one Check.
type checker struct {
	Folder
	ctx      context.Context
	tree     tree
	lists    []*mediaList
	listOf   map[string]*mediaList // by path in the folder
	digest   hash.Hash
	buf      []byte
	done     int64
	progress func(done, total int64)
}

// Check reads a folder, and calls progress with the bytes that it has read of those that the video has.
func Check(ctx context.Context, fsys fs.FS, progress func(done, total int64)) (*Folder, error) {
	c := &checker{Folder: Folder{fsys: fsys, files: map[string]*file{}}, ctx: ctx, tree: tree{fsys, map[string]string{}},
		listOf: map[string]*mediaList{}, digest: sha256.New(), buf: make([]byte, manifest.BlockBytes), progress: progress}
	top, err := c.findTop()
	if err != nil {
		return nil, fmt.Errorf("find the top playlist: %w", err)
	}
	if err := c.readTop(top); err != nil {
		return nil, fmt.Errorf("read the playlists: %w", err)
	}
	if err := c.readExtras(); err != nil {
		return nil, fmt.Errorf("read the extras: %w", err)
	}
	for _, f := range c.files {
		c.Bytes += f.size
	}
	for _, l := range c.lists {
		if err := c.checkMedia(l); err != nil {
			return nil, fmt.Errorf("check the media of %s: %w", l.name, err)
		}
	}
	if err := c.describe(top); err != nil {
		return nil, fmt.Errorf("compare the renditions: %w", err)
	}
	for _, path := range slices.Sorted(maps.Keys(c.files)) {
		if err := c.sum(c.files[path]); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		c.Files = append(c.Files, c.files[path].File)
	}
	c.Digest = c.digest.Sum(nil)
	return new(c.Folder), nil
}

// need adds a file of the folder to the video, unless the video has it.
func (c *checker) need(at regularFile) (*file, error) {
	if f := c.files[at.name]; f != nil && f.source == at.source {
		return f, nil
	} else if f != nil || at.name == Index {
		return nil, fmt.Errorf("%s is a playlist, not media", at.name)
	}
	if len(c.files) >= maxFiles {
		return nil, fmt.Errorf("a video may have %d files: use longer segments", maxFiles)
	}
	f := &file{File: manifest.File{Path: at.name}, source: at.source, size: at.size}
	c.files[at.name] = f
	return f, nil
}

// setText has the video hold text at a path.
func (c *checker) setText(path string, text []byte) *file {
	f := &file{File: manifest.File{Path: path}, text: text, size: int64(len(text))}
	c.files[path] = f
	return f
}

// sum computes the checksums of a file, once. It comes before any look at the media: the copy verifies these sums, so
// bytes that change later are never stored.
func (c *checker) sum(f *file) error {
	if f.summed {
		return nil
	}
	r, err := c.Open(f.Path)
	if err != nil {
		return err
	}
	defer r.Close()
	for f.Size < f.size {
		if err := context.Cause(c.ctx); err != nil {
			return err
		}
		block := c.buf[:min(int64(len(c.buf)), f.size-f.Size)]
		if _, err := io.ReadFull(r, block); err != nil {
			return err
		}
		f.Append(block)
		c.digest.Write(block)
		c.done += int64(len(block))
		c.progress(c.done, c.Bytes)
	}
	if n, _ := r.Read(c.buf[:1]); n > 0 {
		return fmt.Errorf("it has grown beyond %d bytes: add the folder when it is complete", f.size)
	}
	f.summed = true
	return nil
}

// read returns a whole file of at most limit bytes.
func (c *checker) read(at regularFile, limit int64) ([]byte, error) {
	if at.size > limit {
		return nil, fmt.Errorf("it has %d bytes, at most %d are read", at.size, limit)
	}
	r, err := c.fsys.Open(at.source)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	p := make([]byte, at.size)
	_, err = io.ReadFull(r, p)
	return p, err
}

// IsPlaylist reports whether a path of a video is that of a playlist.
func IsPlaylist(path string) bool { return strings.HasSuffix(path, ".m3u8") }
