package disk

// Queued returns fs for many concurrent writers: calls that change something run one at a time,
// unless one takes long, and at most most calls sync at a time. There are never more than most of
// either, even if the disk hangs. Reads are not affected.
//
// While the disk syncs, or has more to write than the system buffers, any call that changes
// something may block a thread. With few of them the processors stay available for requests that
// need no disk.
func Queued(fs FS, most int) FS {
	return queued{fs, newGate(), make(chan struct{}, most), make(chan struct{}, most)}
}

type queued struct {
	FS
	gate           gate          // for changes
	changes, syncs chan struct{} // one element for each running call
}

// change runs a call that changes something, and sync one that waits for the disk.
func (q queued) change(f func() error) error {
	return in(q.changes, func() error { return q.gate.run(f) })
}

func (q queued) sync(f func() error) error { return in(q.syncs, f) }

func in(queue chan struct{}, f func() error) error {
	queue <- struct{}{}
	defer func() { <-queue }()
	return f()
}

func (q queued) Create(name string) (File, error) { return q.open(q.FS.Create, name) }
func (q queued) Append(name string) (File, error) { return q.open(q.FS.Append, name) }

func (q queued) open(how func(string) (File, error), name string) (f File, err error) {
	err = q.change(func() error { f, err = how(name); return err })
	if err != nil {
		return nil, err
	}
	return queuedFile{f, q}, nil
}

func (q queued) Rename(from, to string) error {
	return q.change(func() error { return q.FS.Rename(from, to) })
}

func (q queued) Remove(name string) error {
	return q.change(func() error { return q.FS.Remove(name) })
}

func (q queued) RemoveDir(name string) error {
	return q.change(func() error { return q.FS.RemoveDir(name) })
}

func (q queued) Link(from, to string) error {
	return q.change(func() error { return q.FS.Link(from, to) })
}

// MkdirAll syncs, too.
func (q queued) MkdirAll(dir string) error {
	return q.sync(func() error { return q.FS.MkdirAll(dir) })
}

func (q queued) SyncDir(dir string) error {
	return q.sync(func() error { return q.FS.SyncDir(dir) })
}

// A queuedFile is open for writing.
type queuedFile struct {
	File
	q queued
}

func (f queuedFile) Write(p []byte) (n int, err error) {
	err = f.q.change(func() error { n, err = f.File.Write(p); return err })
	return n, err
}

func (f queuedFile) Truncate(size int64) error {
	return f.q.change(func() error { return f.File.Truncate(size) })
}

func (f queuedFile) Sync() error { return f.q.sync(f.File.Sync) }
