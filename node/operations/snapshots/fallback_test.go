package snapshots

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// After an import of thousands of channels, the rights of one must not write them all again. A crash within a write
// loses only that write.
func TestALaterChangeWritesOnlyItsOwnRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		set(t, r.db, "rights", "movie", `"FR"`)
		defer r.start()()
		r.after(2 * time.Minute)
		name := filepath.Join(r.dir, laterFile)
		saved := func() []byte {
			time.Sleep(time.Second)
			text, err := os.ReadFile(name)
			must(t, err)
			return text
		}
		has := func(want string, damaged bool) {
			t.Helper()
			all, err := readLater(name)
			got := ""
			for _, x := range all {
				if x.Key == "movie" {
					got += string(x.Value)
				}
			}
			if got != want || err != nil != damaged {
				t.Errorf("the file has %s, want %s: %v", got, want, err)
			}
		}
		for i := range 20 {
			set(t, r.db, channelKind, fmt.Sprint("c", i), `{}`)
		}
		before := saved()
		set(t, r.db, "rights", "movie", `"DE"`)
		if added, ok := bytes.CutPrefix(saved(), before); !ok || len(added) > len(before)/10 {
			t.Errorf("%d bytes were written beside %d", len(added), len(before))
		}
		has(`"DE"`, false)
		for i := range 100 {
			set(t, r.db, "rights", "movie", fmt.Sprint(i))
			saved()
		}
		has("99", false)
		if size := len(saved()); size > 3*len(before) {
			t.Errorf("the file has grown from %d to %d bytes", len(before), size)
		}
		must(t, os.Remove(name))
		set(t, r.db, "rights", "movie", `"AT"`)
		must(t, os.WriteFile(name, append(saved(), `[{"kind": "rights", "key": "mov`...), 0o600))
		has(`"AT"`, true)
	})
}
