package handover

import (
	"context"
	"net/http"
	"testing"

	"weir/internal/transport/web"
)

func TestOnlyAWaitingClientIsHandedABody(t *testing.T) {
	segment := make([]byte, leastShared)
	// f has the connection send the request so often, with that ticket instead of the client's if there is one.
	f := func(method, ticket string, times int, body web.Body, wantHanded bool) {
		t.Helper()
		var table Table
		server := table.Server(web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return web.NewResponse(http.StatusOK, body), nil
		}))
		var sent, counted int64
		connection := func(ctx context.Context, req *web.Request) (resp *web.Response, err error) {
			if ticket != "" {
				req.Header.Set(ticketField, ticket)
			}
			for range times {
				resp, err = server.Serve(ctx, req)
			}
			sent = resp.Body.Len()
			return resp, err
		}
		client := table.Client(web.HandlerFunc(connection), func(n int64) { counted += n })
		resp, err := client.Serve(t.Context(), &web.Request{Method: method})
		if err != nil {
			t.Fatal(err)
		}
		_, handed := resp.Body.(*web.Shared)
		if handed != wantHanded || sent+counted != body.Len() || resp.Body.Len() != body.Len() {
			t.Errorf("handed over: %v; %d bytes were sent, and %d received", handed, sent, resp.Body.Len())
		}
		resp.Close()
		if resp.Header.Has(ticketField) || len(table.bodies) > 0 || table.open.Load() != 0 {
			t.Error("the ticket has outlived its request")
		}
	}
	f("GET", "", 1, web.Bytes(segment), true)
	f("GET", "", 2, web.Bytes(segment), false)
	f("GET", "guessed", 1, web.Bytes(segment), false)
	f("HEAD", "", 1, web.Bytes(segment), false)
	f("GET", "", 1, web.Bytes(segment[1:]), false)
	f("GET", "", 1, struct{ web.Body }{web.Bytes(segment)}, false)
}

// fetch returns a body as the client of a table receives it, and whether it was handed over.
func fetch(t *testing.T, table *Table, body web.Body) (web.Body, bool) {
	t.Helper()
	server := table.Server(web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(http.StatusOK, body), nil
	}))
	resp, err := table.Client(server, func(int64) {}).Serve(t.Context(), &web.Request{Method: "GET"})
	if err != nil {
		t.Fatal(err)
	}
	_, handed := resp.Body.(*web.Shared)
	return resp.Body, handed
}

// A cache would count the whole segment for each of its parts.
func TestASmallPartOfALargeArrayIsCopied(t *testing.T) {
	segment := web.Bytes(make([]byte, 10*leastShared))
	if _, handed := fetch(t, new(Table), web.Section(segment, 0, leastShared)); handed {
		t.Error("the part was handed over")
	}
}

// A full cache passes bodies through to viewers, who may never read them.
func TestOpenBodiesAreBounded(t *testing.T) {
	var table Table
	segment := web.Bytes(make([]byte, maxOpen/32))
	f := func(want bool) web.Body {
		t.Helper()
		body, handed := fetch(t, &table, segment)
		if handed != want {
			t.Fatalf("handed over: %v", handed)
		}
		return body
	}
	for range 31 {
		f(true)
	}
	last := f(true)
	f(false)
	last.Close()
	f(true)
	f(false)
}
