package alerts

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/specimens"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// After an upgrade the operator receives the message that was unsent, no second one about that problem, and then its end.
// Each file in testdata is from `make upgrade ARGS=-specimen`.
func TestWhatReleasesStoredOfAlertsGoesOn(t *testing.T) {
	files, err := filepath.Glob("testdata/*" + specimens.Extension)
	if len(files) == 0 {
		t.Fatalf("there are no specimens (%v)", err)
	}
	for _, file := range files {
		z := specimens.Open(t, file)
		var notes struct {
			Target  string
			Message *message
		}
		if err := json.Unmarshal([]byte(z.Comment), &notes); err != nil {
			t.Fatal(err)
		}
		stored, err := fs.ReadFile(z, "alerts.json")
		if err != nil {
			t.Fatal(err)
		}
		inService(t, func(s *service) {
			if err := os.WriteFile(filepath.Join(s.dir, "m1"), stored, 0o600); err != nil {
				t.Fatal(err)
			}
			_, text, _ := strings.Cut(notes.Message.Began[0], ": ")
			_, found := look(t, []api.Machine{{Name: notes.Message.Node, Problems: problem.List{problem.New(problem.EPGSourceFailing, "missing.xml", text)}}})
			s.do(func() { s.cfg.To, s.problems = []string{notes.Target}, found })
			s.start("m1", nil)
			time.Sleep(10 * time.Minute)
			if got := s.take(config.AlertJSON); len(got) != 1 || !reflect.DeepEqual(got[0], notes.Message) {
				t.Fatalf("%s: got the messages %+v, want only %+v", file, got, notes.Message)
			}
			s.lasts(2 * time.Hour) // the fake clock is years behind the file, so the rate of messages has to recover first
			s.expect("Ended: " + notes.Message.Began[0])
		})
	}
}
