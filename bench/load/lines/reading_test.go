package lines

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

func utf16File(order binary.AppendByteOrder, text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestATraceMeansTheSameHoweverItWasSaved(t *testing.T) {
	want := []step{{time.Second, 800, 100 * time.Millisecond}, {1500 * time.Millisecond, 0, 50 * time.Millisecond}}
	f := func(text string) {
		t.Helper()
		got, err := parseTrace("folder/bus.txt", []byte(text))
		if err != nil || got.name != "bus" || !slices.Equal(got.steps, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	}
	f("1000 800 100\n500 0 50\n")
	f("1000 800 100\r\n500 0 50")
	f("1000 800 100\r500 0 50\r")
	f("\ufeff1000\t800.0\t100\n0 9 9\n500 0 50\n")
	f("# Tromsø, by bus\n\n  1000 800 100 # a bridge\n \n500 0 50\n\n")
	f(utf16File(binary.LittleEndian, "# Tromsø\r\n1000 800 100\r\n500 0 50\r\n"))
	f(utf16File(binary.BigEndian, "1000 800 100\n500 0 50\n"))
}

func TestAnErrorInATraceNamesItsFileAndLine(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := parseTrace("bus.txt", []byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	f("# a comment\r\n\r\n1000 800\r\n", "bus.txt:3: write three numbers")
	f("1000,800,100", "bus.txt:1: write three numbers")
	f("1000 800 100\n1000 fast 100", `bus.txt:2: "fast" is no number`)
	f("1000 -1 100", `bus.txt:1: "-1" is no number`)
	f("NaN 800 100", `bus.txt:1: "NaN" is no number`)
	f("1e300 800 100", `bus.txt:1: "1e300" is no number`)
	f("1000 0 100", "bus.txt: no step has a rate")
	f("", "bus.txt: no step has a rate")
}

func TestOnlyTheTextFilesOfAFolderAreTraces(t *testing.T) {
	dir := t.TempDir()
	if _, err := readTraces(dir); err == nil {
		t.Error("an empty folder has traces")
	}
	for name, text := range map[string]string{"a b.txt": "1 1 1", "C.TXT": "1 1 1", "._a b.txt": "\x00\x05", "NOTES.md": "Traces"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := readTraces(dir)
	if err != nil || len(got) != 2 || got[0].name != "C" || got[1].name != "a b" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestALineSendsAtTheRateOfEachStepAndRepeats(t *testing.T) {
	line := &trace{}
	line.add(time.Second, 8, 0)
	line.add(time.Second, 0, 0)
	line.add(time.Second, 16, 0)
	f := func(start time.Duration, bytes int, want time.Duration) {
		t.Helper()
		if got := line.send(start, bytes); got != want {
			t.Errorf("the bytes are sent at %v, want %v", got, want)
		}
	}
	f(0, 500, 500*time.Millisecond)
	f(0, 2000, 2500*time.Millisecond)
	f(1500*time.Millisecond, 500, 2250*time.Millisecond)
	f(2*time.Second, 2500, 3500*time.Millisecond)
}

func TestGeneratedTracesAreTheSameInEveryRun(t *testing.T) {
	if !reflect.DeepEqual(generatedTraces(), generatedTraces()) {
		t.Error("they differ")
	}
}
