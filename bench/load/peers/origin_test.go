package main

import (
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// What a cache is asked to coalesce takes a second to come, and who asks is counted.
func TestPacedObjectsTakeASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &origin{asked: map[string]int{}}
		for path, took := range map[string]time.Duration{"/paced/1/2097152.ts": time.Second, "/2097152.ts": 0} {
			began, w := time.Now(), httptest.NewRecorder()
			o.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
			if d := time.Since(began); w.Code != 200 || w.Body.Len() != 2<<20 || d != took {
				t.Errorf("%s: %d, %d bytes in %v", path, w.Code, w.Body.Len(), d)
			}
		}
		if n := o.fetches("/paced/1/2097152.ts"); n != 1 {
			t.Errorf("counted %d times", n)
		}
	})
}
