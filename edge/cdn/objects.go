package cdn

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"weir/edge/cdn/signature"
	"weir/internal/transport/web"
)

// TestPath is the directory of the objects by which checks and probes test a CDN. Their paths go on with RUN/KIND/NAME.
const TestPath = "/weir-cdn/"

// The kinds of test object. Each has the status and the caching of a kind of real response.
const (
	publicObject   = "public"   // a free segment
	personalObject = "personal" // a subscriber's segment
	privateObject  = "private"  // a login or a list
	missingObject  = "missing"  // a segment that is yet to come
	failingObject  = "failing"  // one that the origin cannot send
)

// What a test object says of the pull key.
const (
	keyRight   = "right"
	keyFormer  = "former" // it still opens media, and would not pass a check
	keyWrong   = "wrong"
	keyMissing = "missing"
)

// A check sends these, to see whether they arrive.
const (
	testAgent         = "weir-cdn-check"
	testCookie        = "weir_cdn_check=1"
	testAuthorization = "Bearer weir-cdn-check"
	testOrigin        = "https://weir-cdn-check.invalid"
)

// An echo is the body of a test object. It repeats nothing that could be a secret, since a CDN may share it.
type echo struct {
	Nonce     string   `json:"weir_nonce"` // differs in each response of an edge
	PullKey   string   `json:"pull_key"`
	Method    string   `json:"method"`
	Query     string   `json:"query"`     // if it is one of a check
	Fields    []string `json:"fields"`    // those of the check's header fields that have arrived
	Delegates bool     `json:"delegates"` // the cache in front has one of weir's recipes for a whole edge
}

// The queries of a check.
const firstQuery, secondQuery = "utc=1", "utc=2"

var errNoTestObject = &web.Error{Status: http.StatusNotFound, Reason: "no_such_path",
	Err: errors.New("this directory only has the test objects of weir cdn check")}

// TestObject responds to a request below [TestPath]. It needs no credentials.
func (s *Set) TestObject(req *web.Request, delegates bool) (*web.Response, error) {
	parts := strings.SplitN(strings.TrimPrefix(req.Path, TestPath), "/", 3)
	if len(parts) < 3 || !signature.Plain(req.Path) {
		return nil, errNoTestObject
	}
	status, caching := http.StatusOK, ""
	switch parts[1] {
	case publicObject:
		caching = "max-age=60, immutable"
	case personalObject:
		caching = "private, max-age=60, immutable"
	case privateObject:
		caching = "private, no-store"
	case missingObject:
		status, caching = http.StatusNotFound, "max-age=1"
	case failingObject:
		status, caching = http.StatusServiceUnavailable, "no-store"
	default:
		return nil, errNoTestObject
	}
	body, _ := json.Marshal(s.echoOf(req, delegates)) // strings cannot fail
	return web.NewResponse(status, web.Bytes(body), "Content-Type", contentTypeOf(req.Path), "Cache-Control", caching,
		"X-Content-Type-Options", "nosniff", web.AllowOrigin, "*"), nil
}

func (s *Set) echoOf(req *web.Request, delegates bool) echo {
	e := echo{Nonce: rand.Text(), PullKey: s.judgePullKey(req.Header.Get(KeyField), time.Now()), Method: req.Method, Delegates: delegates}
	if req.Query == firstQuery || req.Query == secondQuery {
		e.Query = req.Query
	}
	for name, value := range viewersFields() {
		if strings.Contains(req.Header.Joined(name), value) {
			e.Fields = append(e.Fields, name)
		}
	}
	return e
}

// viewersFields returns the header fields that an edge needs of its viewers.
func viewersFields() map[string]string {
	return map[string]string{"User-Agent": testAgent, "Cookie": testCookie, "Authorization": testAuthorization, "Origin": testOrigin}
}

// contentTypeOf returns that of a real object with such a name, since some CDNs cache by type.
func contentTypeOf(name string) string {
	switch path.Ext(name) {
	case ".m4s":
		return "video/mp4"
	case ".ts":
		return "video/mp2t"
	case ".m3u8":
		return "application/vnd.apple.mpegurl"
	}
	return "application/json"
}
