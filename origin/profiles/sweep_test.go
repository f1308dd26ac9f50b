package profiles

import (
	"bytes"
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
)

// removedOnce reports one removal, and calls for no sweep of all.
type removedOnce struct {
	allBut
	untold []subscriber.ID
}

func (r *removedOnce) TakeRemoved() (ids []subscriber.ID, all bool) {
	ids, r.untold = r.untold, nil
	return ids, true
}

// A batch has passed its check before the removal, and is stored after the sweep.
func TestTheFileLosesALateBatchOfARemovedSubscriberAndADeletedHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, name := newFile(t)
		s := New(Options{File: file, Subscribers: &removedOnce{allBut{gone: "zoltana"}, []subscriber.ID{"zoltana"}}})
		s.send(watched("ann", "sintel", 1), watched("bob", "bunny", 1))
		s.send(change("ann", viewerapi.Memory{Cleared: 2}))
		time.AfterFunc(callTimeout/2, func() { check(s.store.merge(t.Context(), []profile.Change{watched("zoltana", "late", 1)})) })
		ctx, stop := context.WithTimeout(t.Context(), 2*callTimeout)
		defer stop()
		check(s.Run(ctx))
		content := must(os.ReadFile(name))
		for text, want := range map[string]bool{"zoltana": false, "sintel": false, "bunny": true} {
			if bytes.Contains(content, []byte(text)) != want {
				t.Errorf("the file has %s: %v", text, !want)
			}
		}
	})
}
