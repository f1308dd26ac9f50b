package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// A load test shows on the operator's page, unless it is told not to.
func TestBenchViewersSendCMCDUnlessSwitchedOff(t *testing.T) {
	sent := make(chan bool, 1)
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent <- r.URL.Query().Has("CMCD")
		http.NotFound(w, r) // which ends the viewer
	}))
	defer edge.Close()
	f := func(want bool, flags ...string) {
		t.Helper()
		_, out, errs := weir(t, "", append([]string{"bench", "viewers", "--count", "1", "--ramp", "0s", edge.URL + "/live/a/index.m3u8"}, flags...)...)
		if len(sent) != 1 || <-sent != want {
			t.Errorf("with %q: want one request, with CMCD: %v\n%s%s", flags, want, out, errs)
		}
	}
	f(true)
	f(false, "--no-cmcd")
}
