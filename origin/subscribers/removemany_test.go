package subscribers

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

// A script removes those whom it has listed. A customer who has renewed since then keeps watching.
func TestManySubscribersAreRemovedUnlessTheyHaveChanged(t *testing.T) {
	r := start(t)
	file, versions := "name,password\n", map[string]string{"nobody": ""}
	for i := range importStep + 1 {
		file += fmt.Sprintf("fan%d,secret\n", i)
		versions[fmt.Sprint("FAN", i)] = ""
	}
	_, err := r.Bulk.Import(t.Context(), []byte(file), ImportOptions{})
	check(t, err)
	versions["ann"] = r.put("ann", `{}`).Version
	versions["bob"] = r.put("bob", `{}`).Version
	r.put("bob", `{"expires": "2040-01-31"}`)
	r.put("cy", `{}`)

	got, err := r.Bulk.RemoveMany(t.Context(), versions)
	if err != nil || len(got.Removed) != importStep+2 || fmt.Sprint(got.Missing, got.Changed) != "[nobody] [bob]" {
		t.Errorf("%+v, %v", got, err)
	}
	left, err := r.Accounts.List(t.Context(), Query{Limit: 10})
	if err != nil || left.Total != 2 || left.Subscribers[0].Name != "bob" || left.Subscribers[1].Name != "cy" {
		t.Errorf("%+v, %v", left, err)
	}
	if ids, _ := r.Owners.TakeRemoved(); len(ids) != len(got.Removed) {
		t.Errorf("the profiles of %d subscribers would be deleted", len(ids))
	}
}

func TestARemovalWithTooManyOrDoubleNamesRemovesNobody(t *testing.T) {
	r := start(t)
	r.put("ann", `{}`)
	f := func(want string, versions map[string]string) {
		t.Helper()
		if _, err := r.Bulk.RemoveMany(t.Context(), versions); err == nil || !strings.Contains(err.Error(), want) || r.Accounts.IsEmpty() {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	f("twice", map[string]string{"ann": "", "Ann": ""})
	many := map[string]string{"ann": ""}
	for i := range api.MaxRemovedSubscribers {
		many[fmt.Sprint(i)] = ""
	}
	f("several requests", many)
}
