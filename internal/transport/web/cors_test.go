package web

import (
	"strconv"
	"strings"
	"testing"
)

// Monitoring scripts add fields to each request of a page. If one of them is not allowed the player gets no response.
func TestPreflightAllowsRequestedHeaders(t *testing.T) {
	f := func(asked string, want string, more ...string) {
		t.Helper()
		req := &Request{Header: NewHeader("Access-Control-Request-Method", "GET")}
		if asked != "" {
			req.Header.Add("Access-Control-Request-Headers", asked)
		}
		resp := NewResponse(204, nil)
		Preflight(req, resp, more...)
		got, ok := strings.CutPrefix(resp.Get("Access-Control-Allow-Headers"), playerHeaders)
		if !ok || got != want {
			t.Errorf("%.80q: %.80q is allowed beside the players' fields, want %.80q", asked, got, want)
		}
	}
	f("", "")
	f("authorization,range", "")
	f("newrelic,range,traceparent,tracestate,x-datadog-trace-id", ", newrelic, traceparent, tracestate, x-datadog-trace-id")
	f("traceparent , \tx-b", ", X-Key, traceparent, x-b", "X-Key")
	f("x-key", ", X-Key", "X-Key")
	f("*,,a b,x\x00y,x\r\nSet-Cookie: a=b,é,ok", ", ok")
	f(strings.Repeat("x", maxRequestedBytes), "")

	var many, first []string
	for i := range 3 * maxRequested {
		many = append(many, "x-"+strconv.Itoa(i))
	}
	first = many[:maxRequested]
	f(strings.Join(many, ","), ", "+strings.Join(first, ", "))
}
