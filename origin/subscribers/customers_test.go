package subscribers

import (
	"fmt"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

// The list of shared accounts must not blame a new customer for the former one of their name.
func TestCustomersAreNeitherRemovedNorTestSubscribers(t *testing.T) {
	r := start(t)
	idOf := func(s api.Subscriber) subscriber.ID { return subscriber.NewID(s.Name, s.Created.Unix()) }
	ann := r.put("Ann", `{"streams": 2, "external_id": "17", "suspended": true}`)
	test := r.put(subscriber.RehearsalName+"1", fmt.Sprintf(`{"note": %q}`, subscriber.RehearsalNote))
	got, err := r.Accounts.Customers(t.Context(), []subscriber.ID{idOf(ann), idOf(test), subscriber.NewID("ann", 7), subscriber.NewID("bob", 7)})
	check(t, err)
	if a := got[idOf(ann)]; len(got) != 1 || a.Name != "Ann" || a.State != api.SubscriberSuspended || a.ExternalID != "17" || a.Streams != 2 {
		t.Error(got)
	}
}
