package personal

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"weir/edge/internal/playlistio"
	"weir/internal/transport/web"
)

// Each subscriber gets the list with their own credentials, whole or from any offset, and it is written once for each
// form however many there are.
func TestASharedDocumentIsWrittenOnceAndFilledForEachViewer(t *testing.T) {
	text := Hole + Hole + strings.Repeat("line "+Hole+"/a\n", 20_000) + strings.Repeat("long", 40_000) + Hole + "end"
	w, writes := New("", "", 0, nil), 0
	failure := errors.New("the source broke")
	share := func(coding, head, fill string) (*web.Response, error) {
		return w.Share(t.Context(), &web.Request{Header: web.NewHeader("Accept-Encoding", coding)}, &Shared{Key: []string{"list"}, Head: head, Fill: fill,
			Parts: []Part{{Write: func(w io.Writer) error {
				writes++
				for line := range strings.Lines(text) {
					fmt.Fprint(w, line)
				}
				return failure
			}}}})
	}
	if _, err := share("gzip", "", "ann/0"); !errors.Is(err, failure) {
		t.Fatal(err)
	}
	failure, writes = nil, 0
	tags := map[string]bool{}
	for _, coding := range []string{"gzip", "identity"} {
		for _, fill := range []string{"ann/1", "bob/2", "carol/33"} {
			want := "#" + fill + "\n" + strings.ReplaceAll(text, Hole, fill)
			resp, err := share(coding, "#"+fill+"\n", fill)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := playlistio.TextOf(t.Context(), resp, 1<<30); string(got) != want {
				t.Errorf("%s for %s: %d bytes, want %d: %v", coding, fill, len(got), len(want), err)
			}
			for off := 0; coding == "identity" && off < len(want); off += 1 + off/50 {
				if p, _ := resp.Body.View(int64(off)); len(p) == 0 || !strings.HasPrefix(want[off:], string(p)) {
					t.Fatalf("%s from %d: %.40q", fill, off, p)
				}
			}
			tags[resp.Get("ETag")] = true
		}
	}
	if writes != 3 || len(tags) != 6 {
		t.Errorf("written %d times, want once plain and once for each length; %d entity tags, want 6", writes, len(tags))
	}
}

// The lists of 256 mixes of packages cost only the parts in which they differ.
func TestDocumentsShareTheirCommonParts(t *testing.T) {
	w, writes := New("", "", 0, nil), 0
	part := func(text string) Part {
		return Part{Key: text, Write: func(w io.Writer) error {
			writes++
			_, err := io.WriteString(w, text)
			return err
		}}
	}
	for _, coding := range []string{"gzip", "identity"} {
		for mix := range 256 {
			channels, videos := fmt.Sprint("channels ", mix%16, Hole), fmt.Sprint(Hole, "videos ", mix/16)
			d := &Shared{Head: "#", Fill: "ann", Parts: []Part{part(channels), part(""), part(videos)}}
			resp, err := w.Share(t.Context(), &web.Request{Header: web.NewHeader("Accept-Encoding", coding)}, d)
			if err != nil {
				t.Fatal(err)
			}
			got, err := playlistio.TextOf(t.Context(), resp, 1<<20)
			if want := strings.ReplaceAll("#"+channels+videos, Hole, "ann"); string(got) != want {
				t.Fatalf("%s: %q, want %q: %v", coding, got, want, err)
			}
		}
	}
	if want := 2 * (16 + 1 + 16); writes != want {
		t.Errorf("%d parts were written, want %d", writes, want)
	}
}

// Guests choose their Host field, and so the key of their list. Without gzip they must not make the edge keep its plain text.
func TestAListWithoutCredentialsIsKeptOnlyCompressed(t *testing.T) {
	text := strings.Repeat("http://tv"+Hole+"/live/news/ts.m3u8\n", 40_000)
	w, want := New("", "", 0, nil), strings.ReplaceAll(text, Hole, "")
	d := &Shared{Parts: []Part{{Write: func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}}}}
	for _, coding := range []string{"identity", "gzip"} {
		resp, err := w.Share(t.Context(), &web.Request{Header: web.NewHeader("Accept-Encoding", coding)}, d)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := playlistio.TextOf(t.Context(), resp, 1<<30); string(got) != want {
			t.Errorf("%s: %d bytes, want %d: %v", coding, len(got), len(want), err)
		}
	}
	if w.shared.bytes > len(want)/10 {
		t.Errorf("%d bytes are kept of a text of %d", w.shared.bytes, len(want))
	}
}
