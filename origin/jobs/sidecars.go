package jobs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strings"

	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/origin/film"
	"weir/origin/jobs/internal/tree"
)

const (
	sidecarsFile = "sidecars.json"
	maxSidecars  = 100 // of one request
)

// A provenance says which file a title was made of. The title's record has it, so all origins know it.
type provenance struct {
	key         string // the video within its folder; "": it was uploaded
	stamp       string // changes with its path and its sidecars; "": some could not be read
	fingerprint string
}

func (p provenance) String() string { return p.key + " " + p.stamp + " " + p.fingerprint }

func provenanceOf(i film.Info) (p provenance) {
	p.key, p.stamp, _ = strings.Cut(i.Source, " ")
	p.stamp, p.fingerprint, _ = strings.Cut(p.stamp, " ")
	return p
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:12])
}

// sidecars are those of a video, read and ready for the library.
type sidecars struct {
	film.Sidecars
	Notes []string // what is left out or guessed

	unread, brokenNFO bool
	guesses           []textfile.Guess // about the encodings of the .nfo files
}

// loadSidecars reads the sidecars of a video. read returns the bytes of the nth.
func loadSidecars(byPath api.Details, all []tree.Sidecar, read func(n int) ([]byte, error)) (s sidecars) {
	var own, series tree.NFO
	for n, x := range all {
		name := printable(x.Path, 1024)
		data, err := read(n)
		switch {
		case err != nil:
			s.unread, err = true, errors.New(tree.Unreadable(err))
		case x.Kind == api.SidecarSubtitles:
			s.Subtitles = append(s.Subtitles, film.SubtitleFile{Name: name, Label: printable(x.Label, 255), Text: data})
		case x.Kind == api.SidecarPoster:
			s.Poster = data
		case x.Kind == api.SidecarSeriesPoster:
			s.SeriesPoster = data
		case x.Kind == api.SidecarBackdrop:
			s.Backdrop = data
		case x.Kind == api.SidecarSeriesBackdrop:
			s.SeriesBackdrop = data
		case x.Kind == api.SidecarNFO:
			own, err = tree.ParseNFO(data)
			s.noteNFO(name, own, err)
		case x.Kind == api.SidecarSeriesNFO:
			series, err = tree.ParseNFO(data)
			s.noteNFO(name, series, err)
		default:
			err = fmt.Errorf("there is no kind %.40q", x.Kind)
		}
		if err != nil {
			s.Notes = append(s.Notes, film.Omission{File: name, Why: printable(err.Error(), 200)}.Note())
		}
	}
	s.Details = tree.Describe(byPath, own, series)
	return s
}

// noteNFO takes the result of reading an .nfo file.
func (s *sidecars) noteNFO(name string, n tree.NFO, err error) {
	s.brokenNFO = s.brokenNFO || err != nil
	if n.Guess.Line > 0 {
		s.guesses = append(s.guesses, n.Guess)
		s.Notes = append(s.Notes, film.Remark{File: name, Text: n.Guess.String() + ": if letters are wrong, save the file as UTF-8"}.Note())
	}
}

// SetSidecars gives sidecars to the job that a source with their fingerprint has, or else to the title that it made.
func (q *Queue) SetSidecars(ctx context.Context, name string, req api.Sidecars) (notes []string, err error) {
	if req.Fingerprint == "" {
		return nil, api.Invalid("fingerprint", "must be that of the job")
	} else if len(req.Sidecars) > maxSidecars {
		return nil, api.Invalid("sidecars", "has more than %d files", maxSidecars)
	}
	var all []tree.Sidecar
	for _, x := range req.Sidecars {
		all = append(all, tree.Sidecar{File: tree.File{Path: x.Path}, Kind: x.Kind, Label: x.Label})
	}
	s := loadSidecars(req.Details, all, func(n int) ([]byte, error) {
		data, err := base64.StdEncoding.DecodeString(req.Sidecars[n].Data)
		if int64(len(data)) > tree.MaxSize(all[n].Kind) {
			err = tree.ErrTooLarge
		}
		return data, err
	})
	if s.unread {
		return nil, api.Invalid("sidecars", "%s", strings.Join(s.Notes, "; "))
	}
	s.Source, s.Untitled = provenance{fingerprint: req.Fingerprint}.String(), untitled(req.File)
	s.Adding = true
	if handed, err := q.handOver(ctx, name, req.Fingerprint, s); handed || err != nil {
		return s.Notes, err
	}
	stored, _ := q.o.Library.Newest(name)
	if provenanceOf(stored).fingerprint != req.Fingerprint {
		return nil, api.Errorf(http.StatusConflict, "job_state", "video %.80s was not made of this file, and has no job for it", name)
	}
	s.Source = stored.Source
	notes, err = q.o.Library.SetSidecars(ctx, name, s.over(stored))
	return slices.Concat(s.Notes, notes), err
}

// over returns the sidecars for a title that is there. A broken .nfo file does not cost it what that said before, and
// neither does another guess of a file's encoding.
func (s sidecars) over(stored film.Info) film.Sidecars {
	was := stored.Details()
	respells := func(g textfile.Guess) bool {
		return cmp.Or(g.Respells(was.Title, s.Title), g.Respells(was.Series, s.Series), g.Respells(was.Description, s.Description)) != ""
	}
	if s.brokenNFO || slices.ContainsFunc(s.guesses, respells) {
		s.Details = was.Over(s.Details)
	}
	return s.Sidecars
}

// handOver gives sidecars to a name's job, and reports whether that will publish them.
func (q *Queue) handOver(ctx context.Context, name, fingerprint string, s sidecars) (bool, error) {
	release, err := q.hold(ctx, name)
	if err != nil {
		return false, err
	}
	defer release()
	j, r := q.find(name)
	if j == nil || r.Fingerprint != fingerprint || !r.hasWork() {
		return false, nil
	}
	if err := q.saveSidecars(r.ID, s); err != nil && !errors.Is(err, fs.ErrNotExist) { // else it has just ended
		return false, fmt.Errorf("%s: write its sidecars: %w", r.File, err)
	}
	q.mu.Lock()
	late, stopped := j.stop != nil && j.step == api.JobStoring, j.stopped
	q.mu.Unlock()
	if late { // it may have read them already
		select {
		case <-stopped:
		case <-ctx.Done():
			return false, context.Cause(ctx)
		}
	}
	_, r = q.find(name)
	return r.hasWork(), nil
}

func (q *Queue) saveSidecars(id string, s sidecars) error {
	size := len(s.Poster) + len(s.SeriesPoster) + len(s.Backdrop) + len(s.SeriesBackdrop)
	for _, x := range s.Subtitles {
		size += len(x.Text)
	}
	if err := q.o.Room.check(2 * int64(size)); err != nil {
		return err
	}
	return stateFile[sidecars](q, id, sidecarsFile).Save(s)
}

// sidecarsOf returns the sidecars that a job was given.
func (q *Queue) sidecarsOf(r *record) (s sidecars, err error) {
	if r.Fingerprint != "" {
		s.Source = provenance{key: r.Key, fingerprint: r.Fingerprint}.String()
	}
	if _, err := stateFile[sidecars](q, r.ID, sidecarsFile).Load(&s); err != nil {
		return s, fmt.Errorf("read its sidecars: %w", err)
	}
	s.Adding = r.Library == "" // only a library says all there is of a video
	if !r.Folder {
		s.Untitled = cmp.Or(s.Untitled, untitled(r.File))
	}
	return s, nil
}

// untitled returns the title of a file that states none: its name. A name without an extension may be that of the title.
func untitled(file string) string {
	name := path.Base(strings.ReplaceAll(file, `\`, "/"))
	if path.Ext(name) == "" {
		return ""
	}
	return printable(tree.AsText(strings.TrimSuffix(name, path.Ext(name))), maxTitle)
}
