package trial

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"strings"
	"testing"
)

// A needle is a value that some must not get.
type needle struct {
	row       string // of the table of secrets, or hiddenTitles
	value     string
	spellings [][]byte
}

func newNeedle(row, value string) needle {
	numbers := make([]int, len(value))
	for i := range len(value) {
		numbers[i] = int(value[i])
	}
	array, _ := json.Marshal(numbers)
	inHex := hex.EncodeToString([]byte(value))
	texts := []string{value, url.QueryEscape(value), inHex, strings.ToUpper(inHex), string(array[1 : len(array)-1])}
	for skip := range 3 { // within a longer text, it may begin anywhere in a group of three bytes
		whole := value[skip:]
		whole = whole[:len(whole)/3*3]
		texts = append(texts, base64.StdEncoding.EncodeToString([]byte(whole)), base64.URLEncoding.EncodeToString([]byte(whole)))
	}
	n := needle{row: row, value: value}
	for _, text := range texts {
		n.spellings = append(n.spellings, []byte(text))
	}
	return n
}

// in returns what stands around the needle in a text; "": it is not there.
func (n needle) in(text []byte) string {
	for _, spelling := range n.spellings {
		if i := bytes.Index(text, spelling); i >= 0 {
			return fmt.Sprintf("%q", text[max(0, i-60):min(len(text), i+len(spelling)+20)])
		}
	}
	return ""
}

// unpacked returns a text, followed by what it has as gzip or zip.
func unpacked(text []byte) []byte {
	all := bytes.Clone(text)
	add := func(r io.Reader) {
		inner, _ := io.ReadAll(r) // the start of a damaged one counts too
		all = append(all, unpacked(inner)...)
	}
	if r, err := gzip.NewReader(bytes.NewReader(text)); err == nil {
		add(r)
	}
	if archive, err := zip.NewReader(bytes.NewReader(text), int64(len(text))); err == nil {
		for _, f := range archive.File {
			if r, err := f.Open(); err == nil {
				add(r)
			}
		}
	}
	return all
}

// filesIn returns the unpacked contents of the files below a directory, by their paths in it. A node may be changing them.
func filesIn(dir string) map[string][]byte {
	all, root := map[string][]byte{}, os.DirFS(dir)
	_ = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil
		}
		if text, err := fs.ReadFile(root, name); err == nil {
			all[name] = unpacked(text)
		}
		return nil
	})
	return all
}

func TestANeedleIsFoundInEachSpelling(t *testing.T) {
	const value = "a secret/0123456789"
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	fmt.Fprint(w, strings.Repeat(value, 9))
	must(t, w.Close())
	asArray, _ := json.Marshal([len(value)]byte([]byte(value)))
	texts := [][]byte{zipped.Bytes(), asArray, fmt.Appendf(nil, "%x", value), []byte(url.QueryEscape(value))}
	for _, before := range []string{"", "1", "12"} {
		texts = append(texts, base64.StdEncoding.AppendEncode(nil, []byte(before+value+"...")))
	}
	for _, text := range texts {
		if newNeedle("", value).in(unpacked(text)) == "" || newNeedle("", "another secret").in(unpacked(text)) != "" {
			t.Errorf("the search fails for %q", text)
		}
	}
}
