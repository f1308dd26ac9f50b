package pieces

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"weir/internal/storage/spill"
)

func manyTexts(n int) (all [][]byte) {
	for i := range n {
		all = append(all, bytes.Repeat(fmt.Appendf(nil, "%7d\n", i), 500))
	}
	return all
}

func save(t *testing.T, disk spill.Disk, earlier *Set[int], texts [][]byte) *Set[int] {
	t.Helper()
	set, _ := addAll(t, NewSavingBuilder(disk, earlier), texts)
	if err := Save(set, "about"); err != nil {
		t.Fatal(err)
	}
	return set
}

// load returns the saved set, and checks both its forms.
func load(t *testing.T, disk spill.Disk, texts [][]byte) (*Set[int], error) {
	t.Helper()
	set, about, err := Load[int, string](disk)
	if set == nil {
		return nil, err
	}
	if last := len(set.Groups) - 1; about != "about" || set.Groups[last].About != last {
		t.Errorf("the owner gets %q and %d", about, set.Groups[last].About)
	}
	all := piecesOf(set)
	want := bytes.Join(texts, nil)
	if got, err := io.ReadAll(Text(all)); err != nil || !bytes.Equal(got, want) || !bytes.Equal(firstMember(t, Gzip(all)), want) {
		t.Fatalf("the saved text differs: %v", err)
	}
	return set, nil
}

// Edits, also across restarts, cost what they change, and leave neither many files nor much dead text.
func TestWhatIsWrittenFollowsTheChanges(t *testing.T) {
	disk, texts := spill.Disk{Dir: t.TempDir()}, manyTexts(1000)
	set, size := save(t, disk, nil, texts), int64(len(texts[0]))
	var written int64
	const edits = 20
	for i := range edits {
		texts[i] = bytes.ReplaceAll(texts[i], []byte(" "), []byte("-"))
		set = save(t, disk, set, texts)
		written += set.volumes[len(set.volumes)-1].text.Len()
		if i == edits/2 {
			set, _ = load(t, disk, texts)
		}
	}
	files, _ := os.ReadDir(disk.Dir)
	if written > 5*edits*size || len(files) > 9 {
		t.Errorf("%d edits have written %d pieces, and left %d files", edits, written/size, len(files))
	}
	set = save(t, disk, set, texts[:300])
	var kept int64
	for _, v := range set.volumes {
		kept += v.text.Len()
	}
	if again, err := load(t, disk, texts[:300]); again == nil || kept > 2*300*size {
		t.Errorf("300 pieces take the room of %d: %v", kept/size, err)
	}
}

// A node may be killed after any edit, also before it has saved that, and finds the last version that it has saved.
func TestEachSavedVersionIsLoaded(t *testing.T) {
	random, disk, texts := rand.New(rand.NewPCG(3, 4)), spill.Disk{Dir: t.TempDir()}, manyTexts(200)
	set := save(t, disk, nil, texts)
	for round := range 40 {
		next := slices.Clone(texts[:len(texts)-random.IntN(3)])
		for range random.IntN(4) {
			next[random.IntN(len(next))] = bytes.Repeat(fmt.Appendf(nil, "%d\n", random.Int()), random.IntN(500))
		}
		isKilled := random.IntN(4) == 0
		if isKilled {
			addAll(t, NewSavingBuilder(disk, set), next)
		} else {
			set, texts = save(t, disk, set, next), next
		}
		loaded, err := load(t, disk, texts)
		if loaded == nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if isKilled {
			set = loaded
		}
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
			for _, p := range piecesOf(set) {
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
	set, _, err := Load[int, string](disk)
	if err != nil {
		t.Fatal(err)
	}
	all, checks := piecesOf(set), 0
	for _, p := range all {
		p.isTextWhole = func() bool { checks++; return p.checkText() }
	}
	if _, err := Text(all).Read(make([]byte, 10)); err != nil || checks != 1 {
		t.Errorf("the first bytes take %d checks: %v", checks, err)
	}
}
