package admin

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

// An operator is told in time that the disk hangs or that the node has restarted, and never of a closed database.
func TestAnInterruptedRequestSaysWhy(t *testing.T) {
	hangs := Interruptions{DiskHangs: func() error { return errors.New("the disk of /data hangs") }}
	sound := Interruptions{DiskHangs: func() error { return nil }, Ending: func() (bool, bool) { return false, false }}
	ends := func(restarts bool) Interruptions {
		return Interruptions{Ending: func() (bool, bool) { return true, restarts }}
	}
	f := func(by Interruptions, takes time.Duration, result error, want string, within time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			a := &Server{o: Options{Interruptions: by}, cutOff: make(chan struct{})}
			if by.DiskHangs == nil {
				time.AfterFunc(endGrace, func() { close(a.cutOff) })
			}
			routes := a.interruptible([]Route{{"importSubscribers", func(*http.Request) (int, any, error) {
				time.Sleep(takes)
				return http.StatusOK, nil, result
			}}})
			began := time.Now()
			_, _, err := routes[0].call(nil)
			if took := time.Since(began); took > within || (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("after %v: %v, want %q", took, err, want)
			}
			time.Sleep(takes + endGrace)
		})
	}
	closed := api.Errorf(http.StatusServiceUnavailable, "disk", "database not open")
	f(hangs, time.Hour, nil, "/data hangs: the change is not confirmed", 5*time.Second)
	f(hangs, 3*time.Second, nil, "", 3*time.Second)
	f(sound, time.Hour, nil, "", time.Hour)
	f(sound, 0, closed, "database not open", 0)
	f(ends(true), 0, closed, "has restarted", 0)
	f(ends(true), time.Hour, nil, "can be repeated", endGrace)
	f(ends(true), 0, api.BadRequest("no such zone"), "no such zone", 0)
	f(ends(false), 0, closed, "has stopped", 0)
}
