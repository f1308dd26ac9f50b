package transcode

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// resultName is the file that describes the others of a piece. It is written last.
const resultName = "piece.json"

// maxResult bounds that file: the longest title has a line for each second of a few tracks.
const maxResult = 64 << 20

// A result describes the files of a piece. It may come from another machine, so it has no names of files.
type result struct {
	Plan     string
	Piece    int
	Tracks   []trackResult // as in Piece.Tracks
	Texts    []textResult
	Sprites  []sprite
	Poster   int64 // bytes; 0: none
	Warnings []string
}

type trackResult struct {
	Init     int64 // bytes
	Start    int64 // decode time of its first sample, in ticks
	Samples  int64
	Captions bool
	Segments []segment

	duration time.Duration
}

type segment struct {
	Ticks, Bytes int64
	Key          int64 `json:",omitempty"` // how many of its first bytes show its first frame
}

type textResult struct {
	Label
	Bytes int64
}

type sprite struct {
	Count int // of thumbnails in it
	Bytes int64
}

// The names of a piece's files.
const posterName = "poster.jpg"

func initName(track int) string       { return fmt.Sprintf("%d-init.mp4", track) }
func segmentName(track, n int) string { return fmt.Sprintf("%d-%d.m4s", track, n) }
func textName(n int) string           { return fmt.Sprintf("text-%d.vtt", n) }
func spriteName(n int) string         { return fmt.Sprintf("sprite-%d.jpg", n) }

// CheckPiece returns nil if a directory has the whole result of a piece of this plan.
func CheckPiece(p *Plan, n int, dir string) error {
	if _, err := checkedResult(p, n, dir); err != nil {
		return fmt.Errorf("%s: check piece %d: %w", p.Name, n, err)
	}
	return nil
}

func readResult(p *Plan, n int, dir string) (*result, error) {
	x, err := p.piece(n)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(filepath.Join(dir, resultName))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var r result
	if err := json.NewDecoder(io.LimitReader(f, maxResult)).Decode(&r); err != nil {
		return nil, fmt.Errorf("%s: %w", resultName, err)
	}
	if r.Plan != p.ID || r.Piece != n || len(r.Tracks) != len(x.Tracks) || len(r.Texts) > maxTexts || r.Sprites != nil && !x.Thumbnails {
		return nil, errors.New("it is the result of another piece or plan")
	}
	return &r, nil
}

// checkedResult reads a result, and compares it with the files.
func checkedResult(p *Plan, n int, dir string) (*result, error) {
	r, err := readResult(p, n, dir)
	if err != nil {
		return nil, err
	}
	check := func(name string, size int64) {
		if err != nil {
			return
		}
		var info os.FileInfo
		if info, err = os.Lstat(filepath.Join(dir, name)); err == nil && (!info.Mode().IsRegular() || info.Size() != size) {
			err = fmt.Errorf("%s is not a file of %d bytes", name, size)
		}
	}
	for i, t := range r.Tracks {
		track := p.Pieces[n].Tracks[i]
		check(initName(track), t.Init)
		if len(t.Segments) == 0 || t.Init > 1<<20 {
			return nil, fmt.Errorf("%s has no segments, or no valid init segment", p.Tracks[track].Name)
		}
		for j, s := range t.Segments {
			check(segmentName(track, j), s.Bytes)
			if s.Ticks <= 0 || s.Key < 0 || s.Key > s.Bytes {
				return nil, fmt.Errorf("%s has no duration, or no valid key frame", segmentName(track, j))
			}
		}
	}
	for i, t := range r.Texts {
		check(textName(i), t.Bytes)
	}
	for i, s := range r.Sprites {
		check(spriteName(i), s.Bytes)
		if s.Count < 1 || s.Count > spriteMost {
			return nil, fmt.Errorf("%s has %d thumbnails", spriteName(i), s.Count)
		}
	}
	if r.Poster != 0 {
		check(posterName, r.Poster)
	}
	return r, err
}
