package film

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"reflect"
	"strings"

	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/origin/film/internal/hlsfolder"
	"weir/origin/film/internal/manifest"
	"weir/origin/film/internal/supplement"
	"weir/origin/internal/response"
)

// Sidecars are what the name, the folder and the neighbours of a video's file say of it.
type Sidecars struct {
	api.Details                     // they win over the file's own tags
	Untitled                 string // the title of a movie that has no other, such as the name of its file
	Poster, SeriesPoster     []byte // JPEG, PNG, WebP or GIF; nil: none
	Backdrop, SeriesBackdrop []byte // likewise
	Subtitles                []SubtitleFile
	Source                   string // becomes [Info.Source]
	// Adding keeps the subtitles, images and details that the name's video has, where neither these nor its media have others.
	Adding bool
}

// A SubtitleFile has subtitles in a text format such as SRT, ASS or WebVTT, in any common encoding.
type SubtitleFile struct {
	// Name is what notes call it, such as "Sintel (2010).de.forced.srt".
	Name string
	// Label has the words that give its language, role and title, such as "de.forced", "English SDH" or "pt-BR".
	Label string
	Text  []byte
}

// MaxPoster bounds the file of a poster.
const MaxPoster = supplement.MaxPoster

// A draft is a video that is being changed.
type draft struct {
	Info
	*supplement.State
	notes  []string
	former api.Details // of the video that has the name now
}

// SetSidecars replaces the sidecars of a video, and keeps what the operator has added or removed. It changes neither
// [Info.Version] nor [Library.Generation], and the record stays if they are the same as before. The notes say which files
// it has left out and why, and have its [Remark] on others. No sidecar is the reason for an error, and the video keeps what a broken one had before.
func (l *Library) SetSidecars(ctx context.Context, name string, s Sidecars) (notes []string, err error) {
	d, err := l.amend(ctx, name, s.applyTo)
	return d.notes, err
}

func (s *Sidecars) applyTo(d *draft) error {
	own := *cmp.Or(d.Own, new(d.Details()))
	all := s.Bounded().Over(own)
	if s.Adding {
		all = all.Over(d.former)
		if strings.EqualFold(all.Series, d.former.Series) { // a file's name has only the series' title
			all.SeriesDescription = cmp.Or(all.SeriesDescription, d.former.SeriesDescription)
		}
	}
	if all.Series == "" {
		all = all.Over(api.Details{Title: s.Untitled}.Bounded())
	}
	d.setDetails(all)
	d.Source, d.Own = s.Source, nil
	if !reflect.DeepEqual(own, d.Details()) {
		d.Own = &own
	}
	isBroken := func(file string, err error) bool {
		if err != nil {
			d.notes = append(d.notes, Omission{file, err.Error()}.Note())
		}
		return err != nil
	}
	was := d.Sidecars
	d.Sidecars = supplement.Layer{Posters: map[string][]byte{}}
	setPoster := func(name, path string, file []byte) {
		stays := isBroken(name, d.Sidecars.SetPoster(path, file)) || s.Adding && file == nil
		if stays && was.Posters[path] != nil {
			d.Sidecars.Posters[path] = was.Posters[path]
		}
	}
	setPoster(PosterName, hlsfolder.Poster, s.Poster)
	setPoster(SeriesPosterName, supplement.SeriesPoster, s.SeriesPoster)
	setPoster(BackdropName, supplement.Backdrop, s.Backdrop)
	setPoster(SeriesBackdropName, supplement.SeriesBackdrop, s.SeriesBackdrop)
	if len(d.Sidecars.Posters) == 0 {
		d.Sidecars.Posters = nil // or the empty layer is stored
	}
	var broken []string
	for _, f := range s.Subtitles {
		notes, err := d.AddSidecar(f.Label, f.Text, was)
		if isBroken(f.Name, err) {
			broken = append(broken, f.Label)
		} else if notes != nil {
			d.notes = append(d.notes, Remark{f.Name, strings.Join(notes, "; ")}.Note())
		}
	}
	for _, label := range broken {
		d.KeepSidecar(label, was)
	}
	if s.Adding {
		d.KeepSidecars(was)
	}
	return nil
}

// Subtitles returns all subtitles of a video.
func (l *Library) Subtitles(ctx context.Context, name string) ([]api.SubtitleTrack, error) {
	r, _ := l.listing.get(name)
	if !r.isFilm() {
		return nil, notFound(name)
	}
	d, err := l.draftOf(ctx, r.Info, r)
	if err == nil {
		err = d.Load()
	}
	if err != nil {
		return nil, storeError("video "+name+": read its subtitles", err)
	}
	return d.List(), nil
}

// SetSubtitles adds subtitles to a video, in place of those with that ID. An ID that the video does not have is read as
// [SubtitleFile.Label]. The text's encoding may be "". It returns all subtitles of the video.
func (l *Library) SetSubtitles(ctx context.Context, name, id string, text []byte, encoding string) ([]api.SubtitleTrack, error) {
	if _, err := textfile.EncodingName(encoding); err != nil {
		return nil, api.Invalid("encoding", "%v", err)
	}
	return l.amendSubtitles(ctx, name, func(d *draft) error {
		if err := d.Set(id, text, encoding); err != nil {
			return response.Errorf(http.StatusUnprocessableEntity, "bad_file", "video %s: the subtitles are refused: %w", name, err)
		}
		return nil
	})
}

// RemoveSubtitles removes the subtitles with an ID from a video, wherever they came from, and returns the others.
func (l *Library) RemoveSubtitles(ctx context.Context, name, id string) ([]api.SubtitleTrack, error) {
	return l.amendSubtitles(ctx, name, func(d *draft) error {
		if !d.Remove(id) {
			return noSubtitles(name, id)
		}
		return nil
	})
}

// ShiftSubtitles moves the subtitles with an ID in time, wherever they came from, and returns all of the video.
func (l *Library) ShiftSubtitles(ctx context.Context, name, id string, shift api.SubtitleShift) ([]api.SubtitleTrack, error) {
	if (shift.By == nil) == (shift.To == nil) {
		return nil, api.Invalid("by", "or to must be given, and not both")
	}
	return l.amendSubtitles(ctx, name, func(d *draft) error {
		switch err := d.Shift(id, shift); {
		case errors.Is(err, supplement.ErrNoSubtitles):
			return noSubtitles(name, id)
		case err != nil:
			return api.BadRequest("video %s: the subtitles are not shifted: %v", name, err)
		}
		return nil
	})
}

func noSubtitles(name, id string) error {
	return response.Errorf(http.StatusNotFound, "no_such_subtitles", "video %s has no subtitles %s: weir vod subtitles list %[1]s shows their IDs", name, response.Quote(id))
}

func (l *Library) amendSubtitles(ctx context.Context, name string, change func(*draft) error) ([]api.SubtitleTrack, error) {
	d, err := l.amend(ctx, name, change)
	if err != nil {
		return nil, err
	}
	return d.List(), nil
}

// SetPoster gives a video the operator's poster, or that of its series. nil takes it back.
func (l *Library) SetPoster(ctx context.Context, name string, ofSeries bool, image []byte) error {
	file := hlsfolder.Poster
	if ofSeries {
		file = supplement.SeriesPoster
	}
	_, err := l.amend(ctx, name, func(d *draft) error {
		if err := d.Operator.SetPoster(file, image); err != nil {
			return response.Errorf(http.StatusUnprocessableEntity, "bad_file", "video %s: the poster is refused: %w", name, err)
		}
		return nil
	})
	return err
}

// amend changes a video whose media stay.
func (l *Library) amend(ctx context.Context, name string, change func(*draft) error) (draft, error) {
	if _, is := l.Newest(name); !is && l.Loaded() {
		return draft{}, notFound(name)
	}
	if err := l.CheckName(name); err != nil {
		return draft{}, err
	}
	d, err := l.revise(blob.Patient(ctx), name, false, func(now *record) (Info, error) {
		if !now.isFilm() {
			return Info{}, refusal{notFound(name)}
		}
		return now.Info, nil
	}, change)
	if err != nil {
		return d, addError(ctx, name, err)
	}
	l.opts.Log.Info("video amended", "film", name, "version", d.Edition())
	return d, nil
}

// revise writes the supplement, the record and the index of the video that base returns for the record of its name, which
// may be nil. It starts again if that record changes meanwhile. stored says that the caller has just stored the media.
func (l *Library) revise(ctx context.Context, name string, stored bool, base func(now *record) (Info, error), change func(*draft) error) (draft, error) {
	for {
		was, err := l.opts.Records.Get(ctx, Kind, name)
		if err = cmp.Or(err, l.Refresh(ctx)); err != nil {
			return draft{}, err
		}
		_, now := l.listing.get(name)
		info, err := base(now)
		if err != nil {
			return draft{}, err
		}
		isAmended := now.isFilm() && reflect.DeepEqual(now.Info, info)
		d, err := l.draftOf(ctx, info, now)
		if stored && errors.Is(err, blob.ErrNotFound) && l.listing.isLost(now.id()) { // the warning advises to add it again
			d, err = l.draftOf(ctx, info, l.main.index.get(name))
		}
		if err != nil {
			return d, err
		}
		if err := inTurn(ctx, l.converting, func() error { return change(&d) }); d.Err() != nil || err != nil {
			return d, cmp.Or[error](d.Err(), refusal{err})
		}
		outdated := false
		err = l.storeSupplement(ctx, &d, func() (err error) {
			r := now
			if !now.isFilm() || !reflect.DeepEqual(now.Info, d.Info) {
				if isAmended {
					d.Since = cmp.Or(now.Since, now.Order)
				}
				if r, err = l.write(ctx, record{Info: d.Info}, was.Version); err != nil {
					outdated = errors.Is(err, ErrChanged)
					return refusal{err}
				}
			}
			// Also a record that is unchanged is indexed: the store may have lost what this origin remembers.
			if r.isFilm() && r.Edition() == d.Edition() && (stored || l.main.index.get(name).names(r.id())) {
				return l.addToIndex(ctx, r)
			}
			return nil // a later change has come already, or the media are still to be copied
		})
		l.wakeCopying()
		if !outdated {
			return d, err
		}
	}
}

// draftOf returns a video with the supplement of a record, which may be nil or name other media.
func (l *Library) draftOf(ctx context.Context, info Info, from *record) (draft, error) {
	id := versionID{info.Name, info.Version}
	d := draft{Info: info, State: supplement.New(supplement.Media{Version: info.Version, Duration: info.Duration,
		Read: func(path string, off, n int64) ([]byte, error) { return l.reader.section(ctx, id, path, off, n) }})}
	if from.isFilm() {
		d.former = from.Details()
	}
	if !from.isFilm() || from.Supplement == "" {
		return d, nil
	}
	text, err := l.reader.text(ctx, from.edition(), supplement.StateFile)
	if err == nil {
		err = d.Decode(text)
	} else if errors.Is(err, manifest.ErrDamaged) || errors.Is(err, blob.ErrNotFound) && l.main.index.get(from.Name).names(from.edition()) {
		l.reader.reportDamage(from.edition(), supplement.StateFile, err)
		d.notes, err = []string{"the subtitles and posters that were added to it are lost, since their files are damaged or missing"}, nil
	}
	return d, err
}

// storeSupplement stores the added files of a draft and completes its Info. It calls then while they cannot be erased.
func (l *Library) storeSupplement(ctx context.Context, d *draft, then func() error) error {
	if d.IsEmpty() && d.Supplement == "" {
		return then()
	}
	built, err := d.Build()
	if err != nil {
		return err
	}
	d.Supplement, d.Subtitles, d.Poster, d.SeriesPoster = "", built.Languages, built.Has(hlsfolder.Poster), built.Has(supplement.SeriesPoster)
	d.Backdrop, d.SeriesBackdrop = built.Has(supplement.Backdrop), built.Has(supplement.SeriesBackdrop)
	d.Subtitled = built.Subtitled
	d.ChosenSeriesPoster = d.Operator.Posters[supplement.SeriesPoster] != nil
	if !d.Poster {
		_, err := l.reader.row(ctx, versionID{d.Name, d.Version}, hlsfolder.Poster, 0)
		d.Poster = err == nil
		if err != nil && !errors.Is(err, errNoFile) {
			return err
		}
	}
	if d.IsEmpty() {
		return then()
	}
	u := &upload{manifest: manifest.EncodeOver(d.Version, d.Duration, built.Files), files: built.Files, open: built.Open, stored: func(int64) {}}
	return l.withLease(ctx, u, d.Name, built.Digest, supplementDigits, func() error {
		if err := l.main.write(ctx, u); err != nil {
			return err
		}
		d.Supplement = u.id.version
		return then()
	})
}

func notFound(name string) error {
	return response.Errorf(http.StatusNotFound, "no_such_asset", "video %s: %w", response.Quote(name), ErrNotFound)
}
