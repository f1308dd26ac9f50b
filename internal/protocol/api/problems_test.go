package api

import (
	"fmt"
	"testing"
)

func TestProblemsOfOneCauseAreOneEntry(t *testing.T) {
	f := func(a, b string, want int) {
		t.Helper()
		var p Problems
		p.Add("news", a)
		p.Add("sport", b)
		if got := p.List(); len(got) != want || got[0].Text != a {
			t.Errorf("got %v, want %d entries", got, want)
		}
	}
	f("No upload has come for 59s.", "No upload has come for 1m2s.", 1)
	f("channel news: seg7.ts: memory is full", "channel sport: hd/seg9.m4s: memory is full", 1)
	f(`get "http://a/1": dial 10.0.0.1:80: refused`, `get "http://b/2": dial [fd00::1]:80: refused`, 1)
	f("full (1 request was refused)", "full (20 requests were refused)", 1)
	f("dial 10.0.0.1:80: refused", "dial 10.0.0.1:80: timeout", 2)
	f("raise store.memory", "raise cache.memory", 2)
	f("member edge1 is lost", "member edge2 is lost", 2)
}

func TestMachinesAreListedOnceAndKeepAllTheirProblems(t *testing.T) {
	a := Machine{ID: "1", Name: "a", Warnings: []string{"no keys from http://x/", "no keys from http://y/", "full"}}
	b := Machine{ID: "2", Name: "b", Warnings: []string{"full"}}
	all := ListMachines([]Machine{a, b, a, {Name: "old"}, {Name: "old"}})
	const want = "3 [{full 2 [a b]} {no keys from http://x/ 1 [a]} {no keys from http://y/ 1 [a]}]"
	if got := fmt.Sprint(len(all.Machines), all.Problems); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
