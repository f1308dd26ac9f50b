package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// An upgrade stops at an edge that has come back without its ports for viewers, and goes on past one with a cap.
func TestTheCheckOfAnEdgeFailsIfViewersCannotConnect(t *testing.T) {
	for code, want := range map[problem.Code]int{problem.DomainNotServed: exitFail, problem.QualityCapped: exitOK} {
		edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var body any = api.Node{Name: "e1", Status: api.Status{Problems: problem.List{problem.New(code, "", "the cause")}}}
			if r.URL.Path == api.ClusterPath {
				body = api.Cluster{Node: "e1", Ready: true}
			}
			w.Header().Set("Content-Type", "application/json")
			if err := json.NewEncoder(w).Encode(body); err != nil {
				t.Error(err)
			}
		}))
		t.Cleanup(edge.Close)
		if got, _, errs := weir(t, "", "cluster", "status", "--check", "--admin", edge.URL); got != want || strings.Contains(errs, "the cause") != (want == exitFail) {
			t.Errorf("%s: exit code %d: %s", code, got, errs)
		}
	}
}
