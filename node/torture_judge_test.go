package node

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// judge says whether an answer was allowed.
func (v *visitor) judge(what string, th *thing, req *http.Request, asked time.Time, resp *http.Response, body []byte, err error, left bool) {
	bad := func(format string, args ...any) {
		v.bad("%s\n\t%s\n\t%v", what, fmt.Sprintf(format, args...), resp.Header)
	}
	if !left {
		v.count(strconv.Itoa(resp.StatusCode))
	}
	if age := resp.Header.Get("Age"); age != "" {
		if n, err := strconv.Atoi(age); err != nil || n < 0 {
			bad("its age is %q", age)
		}
	}
	if c := resp.Header.Get("Set-Cookie"); c != "" && c != fmt.Sprintf("who=%d", v.id) {
		bad("a cookie of another client")
	}
	is, known := readTold(resp.Header.Get("X-Body"))
	if !known {
		is, known = readTag(resp.Header.Get("Etag"))
	}
	if !known && resp.StatusCode == 304 {
		is, known = readTag(req.Header.Get("If-None-Match"))
	}
	switch {
	case resp.StatusCode >= 500:
		th.mu.Lock()
		failed := th.failed
		th.mu.Unlock()
		// An edge and the owner that it asked remember it for a second each, from its arrival on.
		if string(body) == "fault\n" && asked.Sub(failed) > 2*time.Second+slack {
			bad("a failure of %v ago", asked.Sub(failed))
		}
		if known {
			bad("an error with the head of an answer")
		}
		return
	case resp.StatusCode == 416 && !known:
		return
	case !known:
		bad("nobody said that: %.100q", body)
		return
	}
	v.isAllowed(bad, th, req, asked, is)
	if tag := resp.Header.Get("Etag"); tag != "" && tag != th.tag(is) {
		bad("the tag is not that of %v", is)
	} else if tag == "" && th.tags != "" && resp.StatusCode == 200 {
		bad("the tag is missing")
	} else if tag != "" {
		v.tags[th] = tag
	}
	if l := resp.Header.Get("Location"); resp.StatusCode == 302 && l != fmt.Sprintf("/v/%d/%d", is.id, is.version) {
		bad("leads to %s", l)
	}
	whole := th.body(is)
	switch {
	case resp.StatusCode == 304:
		if req.Header.Get("If-None-Match") == "" || len(body) > 0 {
			bad("304 with %d bytes", len(body))
		}
	case req.Method == "HEAD":
		if n := resp.ContentLength; resp.StatusCode == 200 && n >= 0 && n != int64(len(whole)) {
			bad("a length of %d, want %d", n, len(whole))
		}
	case err != nil || left:
		if !left {
			v.count("cut")
		}
		if resp.StatusCode == 200 && string(body) != string(whole[:min(len(body), len(whole))]) {
			bad("the beginning of a body is wrong")
		}
	case resp.StatusCode == 206:
		v.part(bad, req, resp, body, whole)
	case string(body) != string(whole):
		bad("a whole body of %d bytes that is not the %d bytes of %v: %.64q", len(body), len(whole), is, body)
	}
}

func (v *visitor) part(bad func(string, ...any), req *http.Request, resp *http.Response, body, whole []byte) {
	if f := req.Header.Get("If-Range"); f != "" && f != resp.Header.Get("Etag") {
		bad("a part of what If-Range excludes")
	}
	slice := func(field string, got []byte) {
		var a, b, n int
		if k, _ := fmt.Sscanf(field, "bytes %d-%d/%d", &a, &b, &n); k < 2 || k == 3 && n != len(whole) || b < a || b >= len(whole) || string(got) != string(whole[a:b+1]) {
			bad("%q with %d bytes, of %d", field, len(got), len(whole))
		}
	}
	kind, params, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	if kind != "multipart/byteranges" {
		slice(resp.Header.Get("Content-Range"), body)
		return
	}
	v.count("several")
	m := multipart.NewReader(strings.NewReader(string(body)), params["boundary"])
	for n := 0; ; n++ {
		p, err := m.NextRawPart()
		if err != nil {
			if !errors.Is(err, io.EOF) || n == 0 {
				bad("%d parts: %v", n, err)
			}
			return
		}
		got, _ := io.ReadAll(p)
		slice(p.Header.Get("Content-Range"), got)
	}
}

// isAllowed says whether this client may get this version at this time.
func (v *visitor) isAllowed(bad func(string, ...any), th *thing, req *http.Request, asked time.Time, is told) {
	th.mu.Lock()
	defer th.mu.Unlock()
	switch {
	case is.id != th.id || is.version < 0 || is.version >= len(th.born):
		bad("%v is of something else, or not yet", is)
		return
	case is.variant != th.variant(req.Header):
		bad("%v is another variant", is)
	case th.rule.own && is.client != v.id, !th.rule.own && is.client != 0:
		bad("%v is for another client", is)
	}
	for _, l := range th.least {
		if l.at.Before(asked) && is.version < l.version {
			bad("version %d is there since %v, and was written through both edges", l.version, asked.Sub(l.at))
			return
		}
	}
	if is.version+1 < len(th.born) {
		died := th.born[is.version+1]
		life := th.rule.life
		if th.rule.heuri {
			life = died.Sub(th.born[is.version])/9 + time.Second
		}
		if late := asked.Sub(died) - life; late > slack {
			bad("%v ended %v before it was asked for, %v more than allowed", is, asked.Sub(died), late)
		}
	}
}
