package disk_test

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

func TestAQueueKeepsTheContract(t *testing.T) {
	disktest.Run(t, func(t *testing.T) (disk.FS, string) { return disk.Queued(disk.OS(), 1), t.TempDir() })
}

// A disk that many write to at once has one write and some syncs to do, whatever waits for it,
// and reading waits for neither.
func TestAQueueLetsFewIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := disktest.NewFake()
		fs := disk.Queued(d.FS(), 3)
		var files []disk.File
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			f, err := fs.Create(name)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, f)
		}
		d.Stall()
		done := make(chan error, 10)
		for _, f := range files {
			go func() { _, err := f.Write([]byte("x")); done <- err }()
			go func() { done <- f.Sync() }()
		}
		synctest.Wait()
		if w, s := d.Blocked(disktest.Write), d.Blocked(disktest.Sync); w != 1 || s != 3 || len(done) != 0 {
			t.Errorf("%d writes and %d syncs at once, %d over", w, s, len(done))
		}
		if _, err := fs.ReadDir("/"); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		if w, s := d.Blocked(disktest.Write), d.Blocked(disktest.Sync); w != 3 || s != 3 {
			t.Errorf("after a minute %d writes and %d syncs at once", w, s)
		}
		d.Resume()
		for range cap(done) {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		for _, f := range files {
			if err := f.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// A sick disk never answers writes to one file, as where its last sector cannot be read.
type sick struct {
	disk.FS
	file string
	cure chan struct{}
}

type sickFile struct {
	disk.File
	cure chan struct{}
}

func (s sick) Create(name string) (disk.File, error) {
	f, err := s.FS.Create(name)
	if err == nil && name == s.file {
		return sickFile{f, s.cure}, nil
	}
	return f, err
}

func (f sickFile) Write(p []byte) (int, error) {
	<-f.cure
	return f.File.Write(p)
}

// One file on bad sectors costs the log that it belongs to, and not the logs of all channels.
func TestAFileThatHangsHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := sick{disktest.NewFake().FS(), "bad", make(chan struct{})}
		fs := disk.Queued(s, 2)
		bad, err := fs.Create("bad")
		if err != nil {
			t.Fatal(err)
		}
		good, err := fs.Create("good")
		if err != nil {
			t.Fatal(err)
		}
		late := make(chan error)
		go func() { _, err := bad.Write([]byte("x")); late <- err }()
		synctest.Wait()
		began := time.Now()
		for range 100 {
			if _, err := good.Write([]byte("x")); err != nil {
				t.Fatal(err)
			}
		}
		if waited := time.Since(began); waited > 100*time.Millisecond {
			t.Errorf("others waited %v", waited)
		}
		close(s.cure)
		if err := <-late; err != nil {
			t.Error(err)
		}
		for _, f := range []disk.File{bad, good} {
			if err := f.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}
