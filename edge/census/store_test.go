package census

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/storage/disk/disktest"
)

func (f *fleet) files(edge string) (paths []string) {
	list, _ := f.disks[edge].FS().ReadDir(dir)
	for _, file := range list {
		if file.Name != HistoryDir {
			paths = append(paths, filepath.Join(dir, file.Name))
		}
	}
	return paths
}

func (f *fleet) warns(edge, want string) {
	f.t.Helper()
	if got := strings.Join(f.days(edge).Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		f.t.Errorf("warnings: %q, want %q", got, want)
	}
}

// Whichever call a power cut interrupts, the totals are those of that round or of the one before.
func TestAPowerCutLosesAtMostARound(t *testing.T) {
	for calls := range 9 {
		inFleet(t, edgeNames(1), func(f *fleet) {
			f.watch(10, 28*time.Second, staying)
			f.disks["e01"].Stall()
			f.watch(10, 2*time.Second, staying)
			for range calls {
				f.disks["e01"].ReleaseBlocked()
				synctest.Wait()
			}
			f.kill("e01")
			f.start("e01")
			f.bill(10, 10*16*time.Second, 10*28*time.Second, 10*6*segmentSize)
			f.warns("e01", "")
			time.Sleep(2 * scanInterval)
			if files := f.files("e01"); len(files) != 1 {
				t.Errorf("after %d calls: %q", calls, files)
			}
		})
	}
}

func TestADamagedFileIsNamedAndReplaced(t *testing.T) {
	for _, damage := range []func([]byte) []byte{
		func([]byte) []byte { return nil },
		func(b []byte) []byte { return b[:len(b)-1] },
		func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
	} {
		inFleet(t, edgeNames(2), func(f *fleet) {
			f.watch(10, time.Minute, staying)
			time.Sleep(time.Minute)
			f.stop("e02")
			file := f.files("e02")[0]
			if err := f.disks["e02"].Edit(file, damage); err != nil {
				t.Fatal(err)
			}
			f.start("e02")
			f.warns("e02", file+".damaged is damaged")
			time.Sleep(step)
			f.kill("e01")
			f.kill("e02")
			f.start("e02")
			f.bill(10, 10*59*time.Second, 10*59*time.Second, 0)
		})
	}
}

// Operators get their answers, with a warning, and the edge that stops hands its last count to the others.
func TestADiskThatHangsDelaysNothingButItsFiles(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		f.disks["e01"].Stall()
		f.watch(10, 64*time.Second, staying)
		f.warns("e01", "has not responded")
		began := time.Now()
		f.edge("e01").stop()
		if time.Since(began) != 0 {
			t.Errorf("the stop took %v", time.Since(began))
		}
		time.Sleep(time.Minute)
		f.bill(10, 5*(64+63)*time.Second, 5*(64+63)*time.Second, 0)
	})
}

// Totals that are counted before the directory can be read add to those in it.
func TestADiskThatIsSlowAtTheStartLosesNothing(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		f.watch(10, 20*time.Second, staying)
		f.stop("e01")
		f.disks["e01"].Stall(disktest.Open)
		f.start("e01")
		f.watch(10, 20*time.Second, staying)
		f.warns("e01", "has not been read yet")
		f.disks["e01"].Resume()
		time.Sleep(time.Minute)
		f.bill(10, 10*39*time.Second, 10*39*time.Second, 0)
		f.warns("e01", "")
	})
}

func TestAFullDiskIsWrittenWhenItHasRoom(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		f.disks["e01"].Full(0)
		f.watch(10, 20*time.Second, staying)
		time.Sleep(time.Minute)
		f.warns("e01", syscall.ENOSPC.Error())
		f.disks["e01"].Room(-1)
		time.Sleep(scanInterval)
		f.warns("e01", "")
		f.kill("e01")
		f.start("e01")
		f.bill(10, 10*19*time.Second, 10*19*time.Second, 0)
	})
}

// The alert on the counter must last while the disk fails, also when nobody watches any more, and end when it works.
func TestAFailingDiskIsCountedEveryMinute(t *testing.T) {
	f := func(kind string, fail, heal func(*disktest.Fake)) {
		t.Helper()
		inFleet(t, edgeNames(1), func(f *fleet) {
			faults := f.edge("e01").store.faults
			inAMinute := func() map[string]bool {
				read, write, timeout := testutil.ToFloat64(faults.read), testutil.ToFloat64(faults.write), testutil.ToFloat64(faults.timeout)
				time.Sleep(time.Minute)
				return map[string]bool{"read": testutil.ToFloat64(faults.read) > read, "write": testutil.ToFloat64(faults.write) > write,
					"timeout": testutil.ToFloat64(faults.timeout) > timeout}
			}
			fail(f.disks["e01"])
			f.watch(10, 14*time.Second, staying)
			for minute := range 8 {
				if minute == 5 {
					heal(f.disks["e01"])
				}
				for k, grew := range inAMinute() {
					if grew != (k == kind && minute < 5) {
						t.Errorf("fault %s, minute %d: counter %s grew: %v", kind, minute, k, grew)
					}
				}
			}
		})
	}
	f("write", func(d *disktest.Fake) { d.Full(0) }, func(d *disktest.Fake) { d.Room(-1) })
	f("timeout", func(d *disktest.Fake) { d.Stall() }, (*disktest.Fake).Resume)
	f("read", func(d *disktest.Fake) { d.Fail(disktest.ReadDir, syscall.EIO) }, func(d *disktest.Fake) { d.Fail(disktest.ReadDir, nil) })
}

// The oldest days go, from all edges and their disks; a clock that is wrong by decades takes only one with it.
func TestFourHundredDaysAreKept(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		w := writer{book: f.edge("e02").book}
		for day := range 405 {
			w.write(dayOf(time.Now().AddDate(0, 0, -day)), []row{{Channel: "news", Bytes: 1}})
			synctest.Wait()
		}
		time.Sleep(step)
		w.write("2080-01-01", []row{{Channel: "news", Bytes: 1}})
		time.Sleep(step)
		for _, name := range f.names() {
			if all := f.days(name).Days; len(all) != 400 || all[0].Day != dayOf(time.Now().AddDate(0, 0, -398)) || len(f.files(name)) != 400 {
				t.Errorf("%s has %d days from %s, and %d files", name, len(all), all[0].Day, len(f.files(name)))
			}
		}
	})
}

func TestOnlyOwnPartialFilesAreRemoved(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		fs := f.disks["e01"].FS()
		if err := fs.MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"backup.tar.partial", ref{"2000-01-01", 1, 1}.file() + ".0000abcd.partial", ref{"2000-01-01", 1, 1}.file() + ".ABCD.new"} {
			file, err := fs.Create(filepath.Join(dir, name))
			if err != nil || file.Close() != nil {
				t.Fatal(name, err)
			}
		}
		time.Sleep(3 * scanInterval)
		if files := f.files("e01"); len(files) != 1 || filepath.Base(files[0]) != "backup.tar.partial" {
			t.Errorf("%q", files)
		}
	})
}
