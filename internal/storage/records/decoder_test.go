package records

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

const storedRecord = `{"kind":"k","key":"a","value":{"n":1},"version":5,"seen":{"p":5},"by":"p","position":7}`

// Whatever a decoder has read before, a record is what its own text says.
func TestADecoderReadsEachRecordAsItWasStored(t *testing.T) {
	seen := map[string]int64{"p": 5}
	all := []Record{
		{Key: "a", Value: []byte(`{"n":1}`), Version: 5, Seen: seen, By: "p", Position: 7},
		{Key: `,"value":2,"version":`, Value: []byte(`{"a":1,"value":2,"version":5,"position":1}`), Version: 5, Seen: seen, By: "p", Position: 8},
		{Key: "removed", Version: 5, Seen: seen, By: "p", Position: 9},
		{Key: "null", Value: []byte(`null`), Version: 5, Seen: seen, By: "p", Position: 10},
		{Key: "twice", Value: []byte(`{"n":1,"n":2}`), Version: 5, Seen: seen, By: "p", Position: 11},
		{Key: "later", Value: []byte(`1`), Version: 6, Seen: seen, By: "p", Position: 12},
		{Key: "other", Value: []byte(`1`), Version: 5, Seen: map[string]int64{"p": 5, "version": 4}, By: "p", Position: 13},
		{Key: "other2", Value: []byte(`1`), Version: 6, Seen: map[string]int64{"p": 6, "version": 4}, By: "p", Position: 14},
		{Key: "fields", Value: []byte(`{}`), Version: 5, Seen: seen, By: "p", Fields: map[string]Stamp{"": {1, 2}, "version": {1, 5}}, Position: 15},
		{Key: "migrated", Value: []byte(`"x"`), Position: 16},
		{Key: "nowhere", Value: []byte(`"x"`)},
	}
	for _, first := range all {
		for _, second := range all {
			var d decoder
			for _, want := range []Record{first, second, first} {
				text, err := json.Marshal(want)
				if err != nil {
					t.Fatal(err)
				}
				got, err := d.decode(text)
				clear(text) // bolt's memory is valid only in the transaction
				got.Key = want.Key
				if err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("beside %s and %s: got %+v, want %+v: %v", first.Key, second.Key, got, want, err)
				}
			}
		}
	}
}

// A start reads all that imports have written. It still notices damage.
func TestRecordsOfOneWriteCostOnlyTheirValues(t *testing.T) {
	var d decoder
	text := []byte(storedRecord)
	if n := testing.AllocsPerRun(1000, func() { _, _ = d.decode(text) }); n > 3 { // the race detector empties pools
		t.Errorf("%v allocations", n)
	}
	for sound, damaged := range map[string]string{`{"n":1}`: `{"n":1`, `,"value":`: `,"value'`, `:7}`: `:7`, `"by":"p"`: `"by":"p`} {
		if r, err := d.decode([]byte(strings.Replace(storedRecord, sound, damaged, 1))); err == nil {
			t.Errorf("%s is read as %+v", damaged, r)
		}
	}
}
