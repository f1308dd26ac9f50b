package node

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

// An origin that would be killed by a large operation refuses it, changes nothing, and still does small ones.
func TestLargeOperationsAreRefusedBeforeTheyExceedTheMemory(t *testing.T) {
	cfg, epg := profilesOrigin(t), filepath.Join(t.TempDir(), "epg.xml")
	cfg.Catalog.Guide = []string{epg}
	o := newOperator(t, cfg)
	ctx := t.Context()
	file, everybody := []byte("name,password\n"), map[string]string{}
	for i := range 3000 {
		file = fmt.Appendf(file, "c%04d,hunter2\n", i)
		everybody[fmt.Sprintf("c%04d", i)] = ""
	}
	if _, err := o.ImportSubscribers(ctx, bytes.NewReader(file), nil); err != nil {
		t.Fatal(err)
	}
	id := o.makesSnapshot()
	if _, err := o.RemoveSubscribers(ctx, everybody); err != nil {
		t.Fatal(err)
	}
	var list api.ImportRequest
	for i := range 200 {
		list.Entries = append(list.Entries, api.Entry{Title: fmt.Sprint("Channel ", i), Input: fmt.Sprintf("http://127.0.0.1:1/%d.m3u8", i)})
	}

	t.Setenv("GOMEMLIMIT", "1MiB") // the runtime has read it already, and keeps its limit
	refused := func(_ any, err error) string {
		t.Helper()
		what, _, found := strings.Cut(fmt.Sprint(err), " about ")
		if !found || !strings.Contains(err.Error(), "left of its 1.0 MiB") {
			t.Fatal(err)
		}
		return what
	}
	for want, got := range map[string]string{
		"reading the file needs":            refused(o.ImportSubscribers(ctx, bytes.NewReader(bytes.Repeat(file, 20)), nil)),
		"the 3000 new subscribers need":     refused(o.ImportSubscribers(ctx, bytes.NewReader(file), nil)),
		"the 3000 missing subscribers need": refused(o.RestoreSnapshot(ctx, id, api.SnapshotRestore{All: []string{"subscribers"}})),
		"the list's 200 new channels need":  refused(o.Import(ctx, list)),
	} {
		if !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	o.restores(id, api.SnapshotRestore{Subscribers: []string{"c0000"}}, "1 0 0")

	stations := []byte("<tv>")
	for i := range 40_000 {
		stations = fmt.Appendf(stations, `<programme channel="c%d" start="20300101"/>`, i)
	}
	if err := os.WriteFile(epg, append(stations, "</tv>"...), 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the refusal of the EPG", func() bool {
		_, status := ask(t, http.MethodGet, "http://"+o.Addrs().Admin+"/-/ready")
		return strings.Contains(status, "reading on needs about")
	})
}
