package film

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"weir/internal/storage/blob"
	"weir/origin/film/internal/hlsfolder"
	"weir/origin/film/internal/manifest"
	"weir/origin/internal/response"
)

// anyGeneration stands for the generation that a name has when a video is published.
const anyGeneration = -1

// maxSpellings is how many versions the same files can have. They need another while the first is being erased.
const maxSpellings = 8

// Add checks an HLS folder, stores it and publishes it under a name, in place of the video that had the name. Nothing
// is published if it fails. Called again with the same files it stores only those that are missing or, if the video was
// complete, damaged.
//
// progress may be nil. Its calls do not overlap, and total counts each byte twice: it is checked, then stored.
//
// Errors are those of [Library.CheckName], [ErrBadFolder] (422), 507 for a full disk and 503 for a store that fails.
func (l *Library) Add(ctx context.Context, name string, folder fs.FS, progress func(done, total int64)) (Info, error) {
	info, _, err := l.AddWith(ctx, name, anyGeneration, folder, Sidecars{}, progress)
	return info, err
}

// AddWith is [Library.Add] and [Library.SetSidecars] in one step. The subtitles and posters that the operator has given
// the name's former video stay. The name must still have that [Library.Generation], unless it has this very video. Else
// the error is [ErrChanged] (409).
func (l *Library) AddWith(ctx context.Context, name string, generation int64, folder fs.FS, s Sidecars, progress func(done, total int64)) (_ Info, notes []string, _ error) {
	if err := l.CheckName(name); err != nil {
		return Info{}, nil, err
	}
	ctx = blob.Patient(ctx)
	if progress == nil {
		progress = func(int64, int64) {}
	}
	checked, err := hlsfolder.Check(ctx, folder, func(done, total int64) { progress(done, 2*total) })
	if err != nil {
		return Info{}, nil, addError(ctx, name, sourceError{err})
	}
	var mu sync.Mutex // guards done, and orders the calls of progress
	done := checked.Bytes
	u := &upload{manifest: manifest.Encode(checked.Duration, checked.Files), files: checked.Files,
		open: func(_ context.Context, f manifest.File) (io.ReadCloser, error) { return checked.Open(f.Path) },
		stored: func(bytes int64) {
			mu.Lock()
			defer mu.Unlock()
			done += bytes
			progress(done, 2*checked.Bytes)
		}}
	var added draft
	err = l.withLease(ctx, u, name, checked.Digest, versionDigits, func() (err error) {
		added, err = l.store(ctx, u, infoOf(u.id, checked), generation, &s)
		return err
	})
	if err != nil {
		l.abandon(ctx, u, err)
		return Info{}, nil, addError(ctx, name, err)
	}
	l.opts.Log.Info("video published", "film", name, "version", added.Version, "duration", added.Duration, "bytes", added.Bytes, "files", len(u.files))
	return added.Info, added.notes, nil
}

// withLease gives an upload its version, and calls f while no origin erases that.
func (l *Library) withLease(ctx context.Context, u *upload, name string, digest []byte, digits int, f func() error) (err error) {
	for spelling := range byte(maxSpellings) {
		sum := sha256.Sum256(slices.Concat(digest, u.manifest, []byte{spelling}))
		u.id = versionID{name, hex.EncodeToString(sum[:digits/2])}
		if err = l.main.leases.toWrite(ctx, u.id, f); !errors.Is(err, errLeased) {
			break
		}
	}
	return err
}

func infoOf(id versionID, f *hlsfolder.Folder) Info {
	return Info{Name: id.name, Version: id.version, Title: f.Title, Description: f.Description, Tags: f.Tags, Facts: f.Facts,
		Duration: f.Duration, Bytes: f.Bytes, Renditions: f.Renditions, Languages: f.Languages, Subtitles: f.Subtitles, Subtitled: f.Subtitled,
		Poster: f.Has(hlsfolder.Poster), Thumbnails: f.Has(hlsfolder.Thumbnails), Chapters: f.Has(hlsfolder.Chapters)}
}

// store writes the files, then the record, and then the index. A video that is published just so keeps its record.
func (l *Library) store(ctx context.Context, u *upload, info Info, generation int64, s *Sidecars) (draft, error) {
	base := func(now *record) (Info, error) {
		switch err := l.CheckName(info.Name); {
		case err != nil:
			return info, refusal{err}
		case now.names(u.id) && reflect.DeepEqual(*cmp.Or(now.Own, new(now.Details())), info.Details()):
			return now.Info, nil
		case generation != anyGeneration && generation != l.Generation(info.Name):
			return info, refusal{changed(info.Name)}
		}
		info.Made = time.Now().UTC().Truncate(time.Second)
		return info, nil
	}
	if err := l.Refresh(ctx); err != nil {
		return draft{}, err
	}
	_, now := l.listing.get(info.Name)
	if _, err := base(now); err != nil {
		return draft{}, err
	}
	if err := l.main.write(ctx, u); err != nil {
		return draft{}, err
	}
	d, err := l.revise(ctx, info.Name, true, base, s.applyTo)
	if err == nil {
		l.mu.Lock()
		delete(l.damaged, info.Name)
		l.mu.Unlock()
	}
	return d, err
}

// A refusal is an error that has its status and names the video.
type refusal struct{ error }

// abandon erases what an upload has stored if that cannot go on: the disk needs the room, or the files have changed.
// What stays is erased by the sweep.
func (l *Library) abandon(ctx context.Context, u *upload, why error) {
	_, altered := errors.AsType[sourceError](why)
	if ctx.Err() != nil || !u.fresh || !altered && !errors.Is(why, blob.ErrNoSpace) {
		return
	}
	if err := l.sweeper.erase(ctx, l.main, u.id); err != nil && !errors.Is(err, errLeased) {
		l.opts.Log.Warn("cannot erase the files of a video that was not added: they go within a day", "film", u.id.name, "error", err)
	}
}

func addError(ctx context.Context, name string, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("video %s: %w", name, context.Cause(ctx))
	}
	if e, ok := errors.AsType[refusal](err); ok {
		return e.error
	}
	if _, ok := errors.AsType[sourceError](err); !ok {
		return storeError("video "+name+": store its files", err)
	}
	if errors.Is(err, manifest.ErrDamaged) {
		err = fmt.Errorf("store its files: a file has changed since the check: %w", err)
	}
	return response.Errorf(http.StatusUnprocessableEntity, "bad_folder", "video %s: %w: %w", name, ErrBadFolder, err)
}
