// Package supplement makes the files that are added to a stored video: subtitles, posters, and the multivariant playlist
// that lists them. They are a version of their own, which has the files of the media's version where it has none.
//
// It promises that the same state gives the same files, and that what the operator has set wins over the sidecars.
package supplement

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"time"

	"weir/origin/film/internal/hlsfolder"
	"weir/origin/film/internal/manifest"
)

// Files of a supplement, beside [hlsfolder.Index] and [hlsfolder.Poster].
const (
	SeriesPoster   = "series.jpg"
	Backdrop       = "backdrop.jpg"
	SeriesBackdrop = "series-backdrop.jpg"
	StateFile      = "supplement.json"  // what all others are made of
	SubtitlesDir   = "subtitles-added-" // and a number
)

// Media are the stored files of a video.
type Media struct {
	Version  string
	Duration time.Duration
	// Read returns at most n bytes of a file.
	Read func(path string, off, n int64) ([]byte, error)
}

// A State is all that has been added to a video or removed from it.
type State struct {
	Sidecars Layer    `json:"sidecars,omitzero"`
	Operator Layer    `json:"operator,omitzero"`
	Removed  []string `json:"removed,omitempty"` // digests of subtitles of the media or the sidecars, which return when they change
	// Shifts says, by the digest of subtitles, how much later than in their file the operator wants them.
	Shifts map[string]time.Duration `json:"shifts,omitempty"`
	Copies map[string]string        `json:"copies,omitempty"` // likewise: the cues of those of the media that are shifted

	media Media
	index *index // nil: it has not been read
	err   error
}

// A Layer has the files of one source.
type Layer struct {
	Posters   map[string][]byte `json:"posters,omitempty"` // by path
	Subtitles []track           `json:"subtitles,omitempty"`
}

// New returns a State in which nothing is added.
func New(m Media) *State { return &State{media: m} }

// Decode reads the [StateFile].
func (s *State) Decode(text []byte) error { return json.Unmarshal(text, s) }

// IsEmpty reports whether the video needs no supplement.
func (s *State) IsEmpty() bool {
	return len(s.Sidecars.Posters)+len(s.Sidecars.Subtitles)+len(s.Operator.Posters)+len(s.Operator.Subtitles)+len(s.Removed)+len(s.Shifts) == 0
}

// Load reads the multivariant playlist of the media, once. The methods that need it call it, and [State.Err] has its error.
func (s *State) Load() error {
	if s.index == nil {
		s.index = &index{}
		s.err = s.index.read(s.media)
	}
	return s.err
}

// Err returns why the media could not be read.
func (s *State) Err() error { return s.err }

// A Folder has the files of a supplement.
type Folder struct {
	Files     []manifest.File // sorted by path
	Digest    []byte
	Languages []string // of all subtitles of the video
	Subtitled bool     // also if they have no language

	texts map[string][]byte
}

// Has reports whether the supplement has a file.
func (f *Folder) Has(path string) bool { return f.texts[path] != nil }

// Open returns the bytes of one of its Files.
func (f *Folder) Open(_ context.Context, file manifest.File) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(f.texts[file.Path])), nil
}

// Build returns the files.
func (s *State) Build() (*Folder, error) {
	s.dropStaleCopies()
	state, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	f := &Folder{texts: map[string][]byte{StateFile: state}}
	maps.Copy(f.texts, s.Sidecars.Posters)
	maps.Copy(f.texts, s.Operator.Posters)
	if err := s.buildSubtitles(f); err != nil {
		return nil, err
	}
	if !f.Has(hlsfolder.Index) {
		f.texts[hlsfolder.Index] = s.index.text
	}
	digest := sha256.New()
	for _, path := range slices.Sorted(maps.Keys(f.texts)) {
		file := manifest.File{Path: path}
		for block := range slices.Chunk(f.texts[path], manifest.BlockBytes) {
			file.Append(block)
			digest.Write(block)
		}
		f.Files = append(f.Files, file)
	}
	f.Digest = digest.Sum(nil)
	return f, nil
}
