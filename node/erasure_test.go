package node

import (
	"fmt"
	"net/http"
	"testing"

	"weir/internal/protocol/api"
)

// A billing system sends all its customers every night. The list keeps showing what has changed.
func TestRequestsThatChangeNothingAreNotListed(t *testing.T) {
	t.Parallel()
	c := operatedConfig(t)
	c.Subscribers.Secret = originsSecret
	o := newOperator(t, c)
	for _, streams := range []int{1, 1, 2, 2} {
		if _, err := o.Package(t.Context(), http.MethodPut, "basic", api.PackageRequest{Groups: []string{"News"}}); err != nil {
			t.Fatal(err)
		}
		if s := o.subscribes("ann", api.SubscriberRequest{Password: new("s3cretword"), Streams: &streams}); s.Link == "" || s.Streams != streams {
			t.Fatalf("the response is %+v", s)
		}
	}
	var all api.Changes
	_, err := o.Forward(t.Context(), api.Forwarded{Method: http.MethodGet, Target: api.ChangesPath}, &all)
	got := ""
	for _, change := range all.Changes {
		got += fmt.Sprint(change.Object, " ", change.Status, ". ")
	}
	if got != "ann 200. ann 201. basic 201. " || err != nil {
		t.Error(got, err)
	}
}
