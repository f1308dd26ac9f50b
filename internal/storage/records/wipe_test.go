package records

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	bolt "go.etcd.io/bbolt"

	"weir/bench/tier"
)

func contentOf(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	check(t, err)
	return content
}

// eraseNow does what Run does each second, without the pause between two wipes.
func eraseNow(t *testing.T, db *DB) {
	t.Helper()
	db.bolt.wiper.last = time.Time{}
	check(t, db.erase(t.Context()))
}

// set gives a key a value; "" removes it.
func set(t *testing.T, db *DB, kind, key, value string) {
	t.Helper()
	old, err := db.Get(t.Context(), kind, key)
	check(t, err)
	c := Change{Kind: kind, Key: key, Replaces: old.Version, ByField: true}
	if value != "" {
		c.Value = json.RawMessage(value)
	}
	check(t, db.Write(t.Context(), c))
}

// Whatever is written and deleted, in keys and in values of any size: the file and its images have exactly what is in force.
func TestAWipeLeavesAllThatIsInForceAndNothingElse(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), ProfilesFile)
		table := NewTableFile(name)
		defer table.Close()
		db, err := table.open(t.Context(), true)
		check(t, err)
		db.NoSync = true
		random, inForce, marks := rand.New(rand.NewPCG(1, 2)), map[string]string{}, regexp.MustCompile(`(key|value)\d{5}`)
		compare := func(what string, content []byte) {
			t.Helper()
			found := map[string]bool{}
			for _, mark := range marks.FindAll(content, -1) {
				found[string(mark)] = true
			}
			for key, value := range inForce {
				if !found[key] || !found[value] {
					t.Fatalf("%s has lost %s", what, key)
				}
				delete(found, key)
				delete(found, value)
			}
			if len(found) > 0 {
				t.Fatalf("%s still has %v", what, found)
			}
		}
		for commit := range 120 {
			keys := make([]string, 1+random.IntN(60))
			first, removes := random.IntN(300), commit%3 == 2
			for i := range keys {
				keys[i] = fmt.Sprintf("key%05d", first+i)
			}
			check(t, table.Update(t.Context(), keys, func(values [][]byte) {
				for i, key := range keys {
					values[i] = nil
					delete(inForce, key)
					if !removes {
						inForce[key] = fmt.Sprintf("value%05d", commit*100+i)
						values[i] = append(make([]byte, 1<<random.IntN(14)), inForce[key]...)
					}
				}
			}))
			if commit%15 == 14 {
				var image bytes.Buffer
				check(t, table.Snapshot(&image))
				compare("an image before the wipe", image.Bytes())
				time.Sleep(wipeEvery)
				check(t, table.Wipe(t.Context()))
				compare("the file", contentOf(t, name))
				check(t, db.View(verifyPages))
			}
		}
	})
}

// Commits take free pages while a wipe is under way.
func TestAWipeSparesThePagesThatCommitsHaveTakenMeanwhile(t *testing.T) {
	db := newDB(t)
	long := `"` + strings.Repeat("x", 2*wipeStep*os.Getpagesize()) + `"`
	set(t, db, "film", "long", long)
	set(t, db, "film", "long", "")
	steps := 0
	check(t, db.bolt.wipe(t.Context(), func(write func(*bolt.Tx) error) error {
		steps++
		set(t, db, "film", fmt.Sprint(steps), long[:len(long)/8]+`"`)
		return db.bolt.Update(write)
	}))
	check(t, db.bolt.View(verify))
	if steps < 4 {
		t.Error("the wipe has taken", steps, "steps")
	}
}

// A backup that has begun before a removal gets all that it has begun with, and the wipe follows it.
func TestAWipeWaitsForEarlierReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "records.db")
		db := reopen(t, file)
		set(t, db, SubscriberKind, "zoltana", `"her note"`)
		var image bytes.Buffer
		go func() {
			check(t, db.WriteImage(func(int64) (io.Writer, error) {
				time.Sleep(time.Minute)
				return &image, nil
			}))
		}()
		defer time.Sleep(time.Minute) // else Close would wait for that reader
		synctest.Wait()
		set(t, db, SubscriberKind, "zoltana", "")
		eraseNow(t, db)
		if !bytes.Contains(image.Bytes(), []byte("her note")) || bytes.Contains(contentOf(t, file), []byte("zoltana")) {
			t.Error("the image has lost her, or the file has kept her")
		}
	})
}

// A kill comes between a removal and its wipe, or in the middle of a commit.
func TestAStartWipesWhatACrashHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "records.db")
		db := reopen(t, file)
		set(t, db, SubscriberKind, "zoltana", `"her note"`)
		set(t, db, SubscriberKind, "zoltana", "")
		check(t, db.Close())
		cutOff := bytes.Repeat([]byte("zoltana."), 2*os.Getpagesize())
		check(t, os.WriteFile(file, append(contentOf(t, file), cutOff...), 0o600))
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Second)
		defer stop()
		check(t, reopen(t, file).Run(ctx))
		if bytes.Contains(contentOf(t, file), []byte("zoltana")) {
			t.Error("the file has her name")
		}
	})
}

// After half of a large service was removed, one more removal costs a few pages, and a quiet store writes nothing.
func TestAWipeCostsWhatHasChanged(t *testing.T) {
	db := reopen(t, filepath.Join(t.TempDir(), "records.db"))
	set(t, db, "film", "long", `"`+strings.Repeat("x", 3*wipeStep*os.Getpagesize())+`"`)
	set(t, db, "film", "long", "")
	eraseNow(t, db)
	db.bolt.wiper.last = time.Time{}
	if db.bolt.isWipeDue() {
		t.Error("a wipe calls for the next one")
	}
	set(t, db, "film", "short", "1")
	check(t, rolledBack(db.bolt.Update, func(tx *bolt.Tx) error {
		pages, err := db.bolt.takeFreed(tx)
		if len(pages) == 0 || len(pages) > 10 || len(db.bolt.idle) < 3*wipeStep {
			t.Errorf("it looks at %d of %d unused pages", len(pages), len(db.bolt.idle))
		}
		return err
	}))
}

// bolt counts more than 65,534 free pages in another way.
func TestALongListOfFreePagesIsRead(t *testing.T) {
	const pageSize, pages = 256, longFreelist + 10
	b, err := openWith(filepath.Join(t.TempDir(), "db"), bolt.Options{PageSize: pageSize, NoSync: true, NoGrowSync: true})
	check(t, err)
	defer b.Close()
	check(t, b.Update(func(tx *bolt.Tx) error {
		bucket, err := tx.CreateBucket([]byte("b"))
		check(t, err)
		return bucket.Put([]byte("k"), make([]byte, pageSize*pages))
	}))
	check(t, b.Update(func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte("b")) }))
	check(t, b.View(func(tx *bolt.Tx) error {
		free, err := b.freePages(tx)
		if stats := b.Stats(); len(free) < pages || len(free) != stats.FreePageN+stats.PendingPageN {
			t.Errorf("%d free pages, and bolt has %d", len(free), stats.FreePageN+stats.PendingPageN)
		}
		return err
	}))
}
