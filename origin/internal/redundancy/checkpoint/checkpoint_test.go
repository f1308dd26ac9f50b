package checkpoint

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

const floor = `"floor":{"generation":4,"until":70,"at":"2027-01-01T00:00:00Z","pace":1000000000,"timeline":9}`

func zipped(text string) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write([]byte(text))
	_ = z.Close()
	return b.Bytes()
}

func TestCheckpointsOfOtherReleases(t *testing.T) {
	if x, err := Decode(zipped(`{"version":1,"later":[1],` + floor + `}`)); err != nil || x.Floor.Until != 70 || x.Floor.Timeline != 9 {
		t.Errorf("%+v, %v", x, err)
	}
	for text, want := range map[string]string{
		`{"version":2,"floor":7}`:                 "version 2",
		`{"version":1}`:                           "no origin writes",
		`{"version":1,"target":-1,` + floor + `}`: "no origin writes",
	} {
		if x, err := Decode(zipped(text)); x != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %+v, %v", text, x, err)
		}
	}
}

func TestALargeCheckpointKeepsItsNewestDateRanges(t *testing.T) {
	x := Checkpoint{Floor: recording.Floor{Reservation: recording.FirstReservation(1, time.Now())}}
	for range 256 {
		x.Ranges = append(x.Ranges, playlist.DateRange{ID: rand.Text(), Class: rand.Text() + rand.Text() + rand.Text() + rand.Text()})
	}
	p := x.Encode()
	got, err := Decode(p)
	if err != nil || len(p) > MaxBytes || len(got.Ranges) == 256 || got.Ranges[len(got.Ranges)-1].ID != x.Ranges[255].ID {
		t.Errorf("%d bytes, %v", len(p), err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(`{"version":1,"target":2,"ranges":[{"ID":"a"}],"preambles":{"":{"inits":{"i":"AA=="}}},` + floor + `}`)
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = Decode([]byte(text))
		if x, _ := Decode(zipped(text)); x != nil {
			if _, err := Decode(x.Encode()); err != nil {
				t.Errorf("it cannot be passed on: %v", err)
			}
		}
	})
}

func TestOnlyAChangedCheckpointIsEncodedAgain(t *testing.T) {
	x, err := Decode(zipped(`{"version":1,` + floor + `}`))
	if err != nil {
		t.Fatal(err)
	}
	var m Memo
	if first, second := m.Encode(*x), m.Encode(*x); &first[0] != &second[0] {
		t.Error("the same checkpoint was encoded again")
	}
	x.Pinned = "b"
	if got, err := Decode(m.Encode(*x)); err != nil || got.Pinned != "b" {
		t.Errorf("%+v, %v", got, err)
	}
}
