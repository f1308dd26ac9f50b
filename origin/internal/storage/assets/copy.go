package assets

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// A ReadFunc writes the media of a [Cut]'s segment to w. After [seglog.ErrDamaged] the segment becomes a gap.
type ReadFunc func(ctx context.Context, at seglog.Ref, w io.Writer) error

// Copy is Make for media that no channel's log has: it writes them to a log of the programme's own. If ctx is done
// first, the copy continues until the Library is closed.
func (d *Draft) Copy(ctx context.Context, c Cut, read ReadFunc) (Info, error) {
	for _, r := range c.Renditions {
		r.renumber()
	}
	desc, _, err := d.describe(&c)
	if err == nil {
		err = d.l.opts.Store.TakeIfFree(ctx, 0, desc.Info.Bytes)
	}
	if err != nil {
		d.Cancel()
		return Info{}, d.copyError(err)
	}
	t := &transfer{l: d.l, of: desc.ref(), is: manifest{description: *desc, Bytes: desc.Info.Bytes}, dir: d.l.dir(d.name + copyMark + newID() + partSuffix)}
	done, callerGone := make(chan error), make(chan struct{})
	defer close(callerGone)
	d.l.copies.Go(func() {
		err := t.write(d.l.ctx, &c, read, d.commit)
		if info := &t.is.Info; err == nil {
			d.l.opts.Log.Info("asset made from the archive", "asset", d.name, "channel", c.Channel, "start", info.Start, "duration", info.Duration, "bytes", info.Bytes, "gaps", info.Gaps)
		} else {
			t.abandon()
		}
		d.Cancel()
		select {
		case done <- err:
		case <-callerGone:
			if err != nil {
				d.l.opts.Log.Error("cannot make an asset from the archive: cut it again", "asset", d.name, "error", err)
			}
		}
	})
	select {
	case err := <-done:
		if err != nil {
			return Info{}, d.copyError(err)
		}
		return t.is.Info, nil
	case <-ctx.Done():
		return Info{}, context.Cause(ctx)
	}
}

// copyError returns the error of a copy as the operator receives it.
func (d *Draft) copyError(err error) error {
	switch _, hasStatus := errors.AsType[*web.Error](err); {
	case errors.Is(err, recording.ErrNoRoom):
		return response.Errorf(http.StatusInsufficientStorage, "no_room", "asset %s: %w", d.name, err)
	case hasStatus:
		return err
	}
	return response.Errorf(http.StatusServiceUnavailable, "disk", "asset %s: copy from the archive: %w", d.name, err)
}

// renumber makes the numbers grow where a channel restarted with lower ones. The segments from there on get
// names that nothing else has.
func (r *Rendition) renumber() {
	var shift uint64
	epoch := newID()[:12]
	for i := 1; i < len(r.Segments); i++ {
		s, last := &r.Segments[i], r.Segments[i-1].Number
		if s.Number+shift <= last {
			shift = last + 2 - s.Number // the missing number is a discontinuity
		}
		if shift > 0 {
			s.Number, s.Epoch = s.Number+shift, epoch
		}
	}
}

// write copies the media of a cut, and has install publish the programme.
func (t *transfer) write(ctx context.Context, c *Cut, read ReadFunc, install func(*programme) error) error {
	log, _, err := seglog.Open(seglog.Options{FS: t.l.fs, Dir: t.dir, VerifyBytes: -1})
	if err != nil {
		return err
	}
	var buf bytes.Buffer
	for _, r := range c.Renditions {
		list := trimmed(r.Segments)
		for i := 0; i < len(list) && err == nil; i++ {
			buf.Reset()
			if err = t.writeSegment(ctx, log, r.Name, &list[i], read, &buf); err != nil {
				err = fmt.Errorf("segment %d of %s: %w", list[i].Number, r.Name, err)
			}
		}
	}
	if err = errors.Join(err, log.Close()); err != nil {
		return err
	}
	return t.publish(log.Files(), install)
}

func (t *transfer) writeSegment(ctx context.Context, log *seglog.Log, rendition string, s *dvr.Stored, read ReadFunc, buf *bytes.Buffer) error {
	meta, err := json.Marshal(recording.SegmentState{Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext, Slew: s.Slew, Tags: s.Tags})
	if err = errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	e := seglog.Entry{Stream: rendition, Number: s.Number, Date: s.Date, Duration: s.Duration, Meta: meta, Promised: !s.Gap}
	inits := map[string][]byte{}
	if s.Init != nil && s.Init.Raw != nil {
		e.Blob, inits[s.Init.Name] = s.Init.Name, s.Init.Raw
	}
	size := s.Body.Size + int64(2*len(meta)) + entryBytes
	if err := t.l.opts.Store.TakeIfFree(ctx, size, t.is.Bytes); err != nil {
		return err
	}
	t.count(size)
	t.is.Bytes -= s.Body.Size
	if e.Promised {
		switch err := read(ctx, s.Body, buf); {
		case errors.Is(err, seglog.ErrDamaged):
			e.Promised, t.is.Info.Gaps, t.is.Info.Bytes = false, t.is.Info.Gaps+1, t.is.Info.Bytes-s.Body.Size
		case err != nil:
			return err
		}
	}
	if err := log.Announce(nil, []seglog.Entry{e}, inits); err != nil || !e.Promised {
		return err
	}
	_, err = log.Body(rendition, s.Number, int64(buf.Len()), slices.Values([][]byte{buf.Bytes()}))
	return err
}
