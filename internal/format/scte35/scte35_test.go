package scte35

import (
	"bytes"
	"encoding/base64"
	"log"
	"os"
	"reflect"
	"testing"
	"time"

	"weir/internal/format/scte35/scte35test"
)

// samples are those of SCTE 35 section 14.1 to 14.4.
var samples = map[string]Message{
	"/DA0AAAAAAAA///wBQb+cr0AUAAeAhxDVUVJSAAAjn/PAAGlmbAICAAAAAAsoKGKNAIAmsnRfg==": {true, 0x72bd0050,
		[]Event{{Kind: Out, ID: 0x4800008e, Level: 2, Duration: 307 * time.Second, Returns: true}}},
	"/DAvAAAAAAAA///wFAVIAACPf+/+c2nALv4AUsz1AAAAAAAKAAhDVUVJAAABNWLbowo=": {true, 0x7369c02e,
		[]Event{{Kind: Out, ID: 0x4800008f, Insert: true, Level: 1, Duration: 60293 * time.Millisecond, Returns: true}}},
	"/DAvAAAAAAAA///wBQb+dGKQoAAZAhdDVUVJSAAAjn+fCAgAAAAALKChijUCAKnMZ1g=": {true, 0x746290a0,
		[]Event{{Kind: In, ID: 0x4800008e, Level: 2}}},
	"/DBIAAAAAAAA///wBQb+ek2ItgAyAhdDVUVJSAAAGH+fCAgAAAAALMvDRBEAAAIXQ1VFSUgAABl/nwgIAAAAACyk26AQAACZcuND": {true, 0x7a4d88b6,
		[]Event{{Kind: Other, ID: 0x48000018}, {Kind: Other, ID: 0x48000019}}},
}

func TestTheSamplesOfTheStandardAreRead(t *testing.T) {
	for text, want := range samples {
		section, _ := base64.StdEncoding.DecodeString(text)
		if got, err := Decode(section); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s is %+v, %v; want %+v", text, got, err, want)
		}
	}
}

// Older encoders splice each component, or leave the length of the command open.
func TestOlderFormsAreRead(t *testing.T) {
	want := Message{true, 107, []Event{{Kind: Out, ID: 1, Insert: true, Level: 1}}}
	open := scte35test.Insert(1, true, 100, 0, false)
	open[11], open[12] = 0xff, 0xff
	for _, section := range [][]byte{open, scte35test.Section(5, []byte("\x00\x00\x00\x01\x7f\x8f\x02\x01\xfe\x00\x00\x00\x64\x02\x7f\x00\x01\x00\x00"), nil)} {
		if got, err := Decode(scte35test.Adjusted(section, 7)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%x is %+v, %v", section, got, err)
		}
	}
}

// The operator's log has only weir's own lines.
func TestTheLibraryLogsNothing(t *testing.T) {
	var said bytes.Buffer
	log.SetOutput(&said)
	defer log.SetOutput(os.Stderr)
	section := scte35test.Insert(1, true, 100, 0, false)
	section[len(section)-1]++
	if _, err := Decode(section); err != nil || said.Len() > 0 {
		t.Errorf("%v %s", err, &said)
	}
}

func FuzzDecode(f *testing.F) {
	for text := range samples {
		section, _ := base64.StdEncoding.DecodeString(text)
		f.Add(section)
	}
	f.Add(scte35test.Cancel(1))
	f.Add(scte35test.Signal(0, []byte("\x02\x1bCUEI\x00\x00\x00\x01\x7f\xbf\x08\x0c123456789012\x34\x00\x00"))) // a UPID that is too long for its type
	f.Fuzz(func(t *testing.T, section []byte) {
		m, err := Decode(section)
		if m.PTS>>33 != 0 || err != nil && m.Events != nil {
			t.Errorf("%+v, %v", m, err)
		}
	})
}
