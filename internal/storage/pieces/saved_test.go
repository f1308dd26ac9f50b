package pieces

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"weir/internal/storage/spill"
)

func manyTexts(n int) (all [][]byte) {
	for i := range n {
		all = append(all, bytes.Repeat(fmt.Appendf(nil, "%7d\n", i), 500))
	}
	return all
}

func save(t *testing.T, disk spill.Disk, earlier *Set, texts [][]byte) *Builder {
	t.Helper()
	b := NewSavingBuilder(disk, earlier)
	var keys []Key
	for _, p := range addAll(t, b, texts) {
		keys = append(keys, p.Key())
	}
	if err := Save(b.set, keys); err != nil {
		t.Fatal(err)
	}
	return b
}

// load returns the saved set, and checks both its forms.
func load(t *testing.T, disk spill.Disk, texts [][]byte) (*Set, error) {
	t.Helper()
	set, keys, err := Load[[]Key](disk)
	if set == nil {
		return nil, err
	}
	var all []*Piece
	for _, key := range keys {
		all = append(all, set.Piece(key))
	}
	want := bytes.Join(texts, nil)
	if got, err := io.ReadAll(Text(all)); err != nil || !bytes.Equal(got, want) || !bytes.Equal(firstMember(t, Gzip(all)), want) {
		t.Fatalf("the saved text differs: %v", err)
	}
	return set, nil
}

// Edits, also across restarts, cost what they change, and leave neither many files nor much dead text.
func TestWhatIsWrittenFollowsTheChanges(t *testing.T) {
	disk, texts := spill.Disk{Dir: t.TempDir()}, manyTexts(1000)
	set, size := save(t, disk, nil, texts).set, int64(len(texts[0]))
	var written int64
	const edits = 20
	for i := range edits {
		texts[i] = bytes.ReplaceAll(texts[i], []byte(" "), []byte("-"))
		b := save(t, disk, set, texts)
		set, written = b.set, written+b.written
		if i == edits/2 {
			set, _ = load(t, disk, texts)
		}
	}
	files, _ := os.ReadDir(disk.Dir)
	if written > 5*edits*size || len(files) > 9 {
		t.Errorf("%d edits have written %d pieces, and left %d files", edits, written/size, len(files))
	}
	set = save(t, disk, set, texts[:300]).set
	var kept int64
	for _, v := range set.volumes {
		kept += v.text.Len()
	}
	if again, err := load(t, disk, texts[:300]); again == nil || kept > 2*300*size {
		t.Errorf("300 pieces take the room of %d: %v", kept/size, err)
	}
}

// No app receives a damaged byte, and the next version is whole again.
func TestADamagedSetIsMadeAnew(t *testing.T) {
	texts := manyTexts(20)
	damages := map[string]func(name string, content []byte) error{
		"a bit": func(name string, content []byte) error {
			content[len(content)/2] ^= 1
			return os.WriteFile(name, content, 0o600)
		},
		"half": func(name string, content []byte) error { return os.Truncate(name, int64(len(content)/2)) },
		"all":  func(name string, _ []byte) error { return os.Truncate(name, 0) },
		"gone": func(name string, _ []byte) error { return os.Remove(name) },
	}
	for how, damage := range damages {
		for _, suffix := range []string{indexFile, textSuffix, blocksSuffix} {
			disk := spill.Disk{Dir: t.TempDir()}
			save(t, disk, nil, texts)
			names, _ := filepath.Glob(filepath.Join(disk.Dir, "*"+suffix))
			content, _ := os.ReadFile(names[0])
			if err := damage(names[0], content); err != nil {
				t.Fatal(err)
			}
			set, err := load(t, disk, texts)
			if (set != nil) != (suffix == textSuffix) {
				t.Errorf("%s of %s: the set is loaded: %t, %v", how, suffix, set != nil, err)
			}
			save(t, disk, set, texts)
			set, err = load(t, disk, texts)
			if set == nil {
				t.Fatalf("%s of %s: the next set is not loaded: %v", how, suffix, err)
			}
			for _, p := range set.byKey {
				if !p.hasText() {
					t.Fatalf("%s of %s: the next set lacks a text", how, suffix)
				}
			}
		}
	}
}

// After a restart, an app's download of a large EPG begins at once.
func TestOnlyTheTextThatIsReadIsChecked(t *testing.T) {
	disk := spill.Disk{Dir: t.TempDir()}
	save(t, disk, nil, manyTexts(100))
	set, keys, err := Load[[]Key](disk)
	if err != nil {
		t.Fatal(err)
	}
	var all []*Piece
	checks := 0
	for _, key := range keys {
		p := set.Piece(key)
		p.isTextWhole = func() bool { checks++; return p.checkText() }
		all = append(all, p)
	}
	if _, err := Text(all).Read(make([]byte, 10)); err != nil || checks != 1 {
		t.Errorf("the first bytes take %d checks: %v", checks, err)
	}
}
