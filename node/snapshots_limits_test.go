package node

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
)

// The operator undoes one mistake, and children and other countries still do not get what was closed to them since.
func TestARestoreLiftsNoLaterLimitOfAChannelOrAPackage(t *testing.T) {
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	o.sends(`PUT channels/news/encoder {"input": "test", "on_air": false, "title": "News 24", "age_rating": "6", "tags": ["Kids"]}`,
		`PUT rights/channels/news {"free": true}`, `PUT packages/basic {"channels": ["news"], "groups": ["Kids"]}`,
		`PUT packages/local {"all": true}`, `PUT packages/small {"channels": ["news"]}`, `PUT packages/gone {"all": true}`)
	id := o.makesSnapshot()
	o.sends(`PATCH catalog/channels/news {"title": "Oops", "age_rating": "16", "adult": true, "tags": ["Night"]}`,
		`PUT rights/channels/news {"countries": ["DE"], "free": false}`, `PUT packages/basic {"groups": ["Kids"]}`,
		`PUT packages/local {"all": true, "countries": ["DE"]}`, `PUT packages/small {"all": true}`, `PUT packages/gone {"videos": ["last"]}`)
	o.makesSnapshot()
	o.sends("DELETE packages/gone")
	has := func(want map[string][]string) {
		t.Helper()
		for path, texts := range want {
			for _, text := range texts {
				if got := o.sends("GET " + path); !strings.Contains(got, text) {
					t.Errorf("%s lacks %s: %s", path, text, got)
				}
			}
		}
	}
	request := api.SnapshotRestore{All: []string{"channels"}, Packages: []string{"basic", "local", "small", "gone"}}
	if done := o.restores(id, request, "1 2 2"); strings.Count(fmt.Sprint(done.Items), "--reopen") != 4 {
		t.Errorf("%+v", done)
	}
	has(map[string][]string{"catalog/channels/news": {"title:News 24", "age_rating:16", "adult:true", "tags:[Night]"},
		"rights/channels/news": {"countries:[DE]", "free:false"}, "packages/local": {"countries:[DE]"}, "packages/small": {"channels:[news]"},
		"packages/gone": {"videos:[last]"}})
	o.restores(id, request, "0 0 5")
	request.Reopen = true
	o.restores(id, request, "0 4 1")
	has(map[string][]string{"catalog/channels/news": {"age_rating:6", "tags:[Kids]"}, "rights/channels/news": {"limited:false", "free:true"},
		"packages/basic": {"channels:[news]"}, "packages/gone": {"all:true"}})
}

// Earlier releases kept nothing of a removed subscriber.
func TestALaterSnapshotShowsTheSuspensionBeforeARemoval(t *testing.T) {
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	link := o.linkOf("ann")
	id := o.makesSnapshot()
	o.sends(`PATCH subscribers/ann {"suspended": true}`)
	o.makesSnapshot()
	store := o.origin.Components().Records
	ann, err := store.Get(t.Context(), "subscriber", "ann")
	if err == nil {
		err = store.Write(t.Context(), records.Change{Kind: ann.Kind, Key: ann.Key, Replaces: ann.Version, ByField: true})
	}
	if err != nil {
		t.Fatal(err)
	}
	o.makesSnapshot()
	o.restores(id, api.SnapshotRestore{All: []string{"subscribers"}}, "1 0 0")
	if ann := o.subscriberNow("ann"); !ann.Suspended || ann.Link != link {
		t.Errorf("%+v", ann)
	}
}
