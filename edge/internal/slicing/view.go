package slicing

import "weir/internal/transport/web"

// A viewedSlice is a slice that is read by View and Watch. It is held until the body is closed, since
// the bytes that View returned must stay valid until then.
type viewedSlice struct {
	*pendingSlice
	bytes web.Body // nil: its head has not arrived
}

func (v *viewedSlice) drop() {
	if v.bytes != nil {
		v.bytes.Close()
	}
	v.pendingSlice.drop()
}

// at returns the slice that contains offset off of the body, with its bytes if they are available, and
// the offset within the slice. The caller holds b.mu.
func (b *slicedBody) at(off int64) (*viewedSlice, int64) {
	p := b.object.part(b.off+off, b.stage.opts.SliceSize)
	v := b.views[p.First]
	if v != nil && v.bytes == nil {
		select {
		case <-v.ready:
			if v.err == nil {
				v.bytes = v.body()
			}
		default:
		}
	}
	return v, b.off + off - p.First
}

// View implements [web.Body].
func (b *slicedBody) View(off int64) ([]byte, web.State) {
	if off >= b.n {
		return nil, web.Complete
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	v, in := b.at(off)
	switch {
	case v == nil:
		return nil, web.Open
	case v.bytes != nil:
		p, st := v.bytes.View(in)
		if len(p) == 0 {
			if st == web.Complete {
				st = web.Aborted // the slice is shorter than it should be
			}
			return nil, st
		}
		return p[:min(int64(len(p)), b.n-off)], web.Open
	}
	select {
	case <-v.ready:
		return nil, web.Aborted
	default:
		return nil, web.Open
	}
}

// Watch implements [web.Body].
func (b *slicedBody) Watch(off int64, wake func()) (stop func()) {
	if off >= b.n {
		wake()
		return func() {}
	}
	b.mu.Lock()
	v, in := b.at(off)
	if v == nil {
		v = &viewedSlice{pendingSlice: b.ask(b.off + off)}
		if b.views == nil {
			b.views = map[int64]*viewedSlice{}
		}
		b.views[v.part.First] = v
		v, in = b.at(off)
	}
	bytes := v.bytes
	b.mu.Unlock()
	if bytes != nil {
		return bytes.Watch(in, wake)
	}
	left := make(chan struct{})
	go func() {
		select {
		case <-v.ready: // the caller looks again, and continues to watch if there are no bytes yet
			wake()
		case <-left:
		}
	}()
	return func() {
		select {
		case <-left:
		default:
			close(left)
		}
	}
}

// Err returns why the body was aborted, if it was.
func (b *slicedBody) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, v := range b.views {
		select {
		case <-v.ready:
			if v.err != nil {
				return v.err
			}
		default:
		}
	}
	return nil
}
