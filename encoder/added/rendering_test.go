package added

import (
	"encoding/json"
	"maps"
	"testing"
)

func TestARenderingEqualsTheJSONOfAllEntries(t *testing.T) {
	var r rendering
	all := texts{}
	f := func(changes texts) {
		t.Helper()
		maps.Copy(all, changes)
		maps.DeleteFunc(all, func(_ string, entry json.RawMessage) bool { return entry == nil })
		var err error
		r, err = r.with(changes)
		members := texts{r.checksum(): nil}
		maps.Copy(members, all)
		want, _ := json.MarshalIndent(members, "", "  ")
		if err != nil || string(r.text()) != string(want)+"\n" {
			t.Fatalf("%v:\n%s\nwant\n%s", err, r.text(), want)
		}
	}
	one, other := []byte(`{"input":["a?b&c","d"]}`), []byte(`{"on_air":false}`)
	f(texts{"b": one, "d": one})
	f(texts{"a": other, `c"`: one, "d": other, "never": nil})
	f(texts{"b": nil, "e": one})
	f(texts{"a": nil, `c"`: nil, "d": nil, "e": nil})
}
