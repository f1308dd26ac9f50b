package drain

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

func open(file string, former []byte) *Memory {
	return OpenMemory(MemoryOptions{File: file, Log: slog.New(slog.DiscardHandler), Carry: func(func() []byte) []byte { return former },
		Apply: func(on bool) (api.Drained, error) { return api.Drained{Draining: on}, nil }})
}

func TestOnlyAnOperatorsDrainOutlastsTheProcess(t *testing.T) {
	f := func(want bool, orders ...api.DrainOrder) {
		t.Helper()
		for _, file := range []string{filepath.Join(t.TempDir(), "edge", FileName), ""} {
			m := open(file, nil)
			var d api.Drained
			for _, order := range orders {
				d, _ = m.Change(order)
			}
			stored := want && file != ""
			crashed, restarted := open(file, nil).IsDrained(), open(file, m.carried()).IsDrained()
			if d.Lasts != stored || d.Unsaved != "" || crashed != stored || restarted != want {
				t.Errorf("%v with the file %q: %+v, drained after a crash %v, after a restart %v", orders, file, d, crashed, restarted)
			}
		}
	}
	f(true, api.Drain)
	f(false, api.Drain, api.Undrain)
	f(false, api.DrainUntilStop)
	f(true, api.Drain, api.DrainUntilStop)
	f(true, api.DrainUntilStop, api.Drain)
}

func TestADrainThatIsNotStoredHoldsAndSaysSo(t *testing.T) {
	file := filepath.Join(t.TempDir(), FileName)
	if err := os.MkdirAll(file+".new/obstacle", 0o700); err != nil {
		t.Fatal(err)
	}
	m := open(file, nil)
	d, err := m.Change(api.Drain)
	if err != nil || !d.Draining || d.Lasts || !strings.Contains(d.Unsaved, "the drain is not stored") || len(m.Warnings()) != 1 {
		t.Errorf("%+v, %v, with the warnings %v", d, err, m.Warnings())
	}
	if next := open(file, m.carried()); !next.IsDrained() || !next.stale {
		t.Errorf("after a restart it is drained: %v, and will store that: %v", next.IsDrained(), next.stale)
	}
}
