package api

import "testing"

// Pages and scripts find the field of an error by its path.
func TestAWrongTypeIsNamedByItsPath(t *testing.T) {
	f := func(body, want string) {
		t.Helper()
		var v struct {
			Tags   []string          `json:"tags"`
			Titles map[string]string `json:"titles"`
			Ladder []struct {
				Height int `json:"height"`
			} `json:"ladder"`
		}
		if got := FieldsOf(Decode([]byte(body), &v)); len(got) != 1 || got[0].Field != want {
			t.Errorf("%s: %v; want the field %s", body, got, want)
		}
	}
	f(`{"tags":7}`, "tags")
	f(`{"tags":["a",7]}`, "tags[1]")
	f(`{"ladder":[{},{"height":"720"}]}`, "ladder[1].height")
	f(`{"titles":{"4k":7}}`, "titles.4k")
}
