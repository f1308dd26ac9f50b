package abridge

import "testing"

func TestTextsKeepWholeCharactersAndListsCountTheRest(t *testing.T) {
	names := []string{"a", "b", "c"}
	for _, c := range [][2]string{
		{Text("für", 2), "f"}, {Text("für", 3), "fü"}, {Text("a\xffb", 9), "ab"},
		{List(names, 2), "a, b and 1 more"}, {List(names, 3), "a, b, c"}, {List(nil, 3), ""},
	} {
		if c[0] != c[1] {
			t.Errorf("%q, want %q", c[0], c[1])
		}
	}
}
