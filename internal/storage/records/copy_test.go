package records_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"weir/internal/storage/records"
)

// Each write changes all records at once, so a copy that mixed two commits would have two values, or be damaged.
func TestACopyHasOneCommitWhileTheFileIsWritten(t *testing.T) {
	file, ctx := newFile(t), t.Context()
	db := open(t, records.Options{File: file})
	write := func(n int) {
		changes := make([]records.Change, 20)
		for i := range changes {
			key := fmt.Sprint(i)
			changes[i] = records.Change{Kind: "k", Key: key, Replaces: must(db.Get(ctx, "k", key)).Version,
				Value: json.RawMessage(fmt.Sprintf(`"%d%s"`, n, strings.Repeat(" ", 2000)))}
		}
		if err := db.Write(ctx, changes...); err != nil {
			t.Error(err)
		}
	}
	write(0)

	// The reader is overtaken by several commits in the middle of each of its first attempts.
	commits := 0
	content := must(records.ReadBetweenCommits(ctx, overtaken{must(os.Open(file)), func() {
		for i := 0; i < 3 && commits < 9; i++ {
			commits++
			write(commits)
		}
	}}, 0))
	read, copied := newFile(t), newFile(t)
	if err := os.WriteFile(read, content, 0o600); err != nil {
		t.Fatal(err)
	}
	must(records.Copy(ctx, read, copied))
	n := 0
	for r, err := range records.All(ctx, open(t, records.Options{File: copied}), "k") {
		n++
		if err != nil || !strings.HasPrefix(string(r.Value), `"9 `) {
			t.Errorf("record %s: %.10s, %v", r.Key, r.Value, err)
		}
	}
	if n != 20 {
		t.Errorf("the copy has %d records", n)
	}
}

// An overtaken file calls a function before the bytes after bolt's meta pages are read.
type overtaken struct {
	*os.File
	meanwhile func()
}

func (f overtaken) ReadAt(p []byte, off int64) (int, error) {
	if middle := int64(2 * os.Getpagesize()); off <= middle && middle < off+int64(len(p)) {
		n, _ := f.File.ReadAt(p[:middle-off], off)
		f.meanwhile()
		m, err := f.File.ReadAt(p[n:], middle)
		return n + m, err
	}
	return f.File.ReadAt(p, off)
}

func TestADamagedFileIsNotCopied(t *testing.T) {
	file := newFile(t)
	fill(t, open(t, records.Options{File: file}), 1000)
	cut := newFile(t)
	if err := os.WriteFile(cut, must(os.ReadFile(file))[:40<<10], 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := records.Copy(t.Context(), cut, newFile(t)); err == nil || !strings.Contains(err.Error(), cut+": it is damaged") {
		t.Error(err)
	}
}
