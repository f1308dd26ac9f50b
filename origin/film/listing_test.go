package film

import "testing"

// Videos that cannot be copied do not keep the others waiting, and small ones play first.
func TestVideosThatHaveFailedLeastAreCopiedFirst(t *testing.T) {
	v := listing{wanted: map[string]*record{}, pending: map[string]task{}, failures: map[versionID]failure{}}
	add := func(name string, bytes int64, failures int) {
		r := &record{Info: Info{Name: name, Bytes: bytes}}
		v.wanted[name], v.pending[name], v.failures[r.id()] = r, toCopy, failure{times: failures}
	}
	add("d", 1, 7)
	add("b", 9, 0)
	add("c", 2, 1)
	add("a", 5, 0)
	var order string
	for _, r := range v.inOrder(toCopy) {
		order += r.Name
	}
	if order != "abcd" {
		t.Error(order)
	}
}
