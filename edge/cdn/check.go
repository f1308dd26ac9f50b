package cdn

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/edge/cdn/signature"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

const (
	checkWithin = 20 * time.Second
	// cacheTries is how often an object is requested before it counts as not cached. A CDN's site has many servers.
	cacheTries = 8
	// errorLife is longer than a cache may keep an error of max-age=1, which some round up.
	errorLife = 2500 * time.Millisecond
	// skewStep is how closely signatures follow a CDN's clock.
	skewStep = 10 * time.Second
)

var errBadURL = errors.New("its URL is malformed")

// A checker runs the tests of one check. Its objects have paths that no cache has seen.
type checker struct {
	ctx       context.Context
	transport http.RoundTripper
	dir       string                   // of its objects
	url       func(path string) string // by which a viewer may request a path
	result    api.CDNCheck
}

func newChecker(ctx context.Context, transport http.RoundTripper, site string) *checker {
	return &checker{ctx: ctx, transport: transport, dir: TestPath + strings.ToLower(rand.Text()) + "/",
		url: func(path string) string { return site + path }, result: api.CDNCheck{URL: site, Passed: true}}
}

// record notes a test, which has passed if there is no problem.
func (c *checker) record(name, problem string) (passed bool) {
	passed = problem == ""
	c.result.Tests = append(c.result.Tests, api.CDNTest{Name: name, Passed: passed, Problem: problem})
	c.result.Passed = c.result.Passed && passed
	return passed
}

// advise notes a test that passes in any case.
func (c *checker) advise(name, warning string) {
	c.result.Tests = append(c.result.Tests, api.CDNTest{Name: name, Passed: true, Problem: warning})
}

func (c *checker) fetch(url string) reply { return fetch(c.ctx, c.transport, call{url: url}) }

// get requests an object of the check as a viewer would.
func (c *checker) get(object string) reply { return c.fetch(c.url(c.dir + object)) }

// repeats reports whether a cache responds to some requests with one response of the edge. The problem is why that is not known.
func (c *checker) repeats(tries int, get func(try int) reply) (repeats bool, problem string) {
	var nonces []string
	for try := range tries {
		r := get(try)
		if !r.isFromEdge() {
			return false, r.problem()
		}
		if slices.Contains(nonces, r.Nonce) {
			return true, ""
		}
		nonces = append(nonces, r.Nonce)
	}
	return false, ""
}

const sharesPrivate = "it gives one viewer's private response to the next: set its minimum TTL to 0, and let no rule override Cache-Control"

// sharing returns a problem if the CDN stores one of some private objects.
func (c *checker) sharing(objects ...string) string {
	for _, object := range objects {
		switch repeats, problem := c.repeats(2, func(int) reply { return c.get(object) }); {
		case repeats:
			return sharesPrivate
		case problem != "":
			return problem
		}
	}
	return ""
}

// keptErrors returns a problem if the CDN repeats an error after the edge would have sent the segment.
func (c *checker) keptErrors() string {
	objects := []string{missingObject + "/a.m4s", failingObject + "/a.m4s"}
	first := []reply{c.get(objects[0]), c.get(objects[1])}
	if !backoff.Sleep(c.ctx, errorLife) {
		return "the check has taken too long"
	}
	for i, object := range objects {
		if again := c.get(object); again.isFromEdge() && again.Nonce == first[i].Nonce {
			return fmt.Sprintf("it keeps a %d for seconds, so players would miss a segment that has come meanwhile: set its error caching to 0 or 1 s", again.status)
		}
	}
	return ""
}

// firstProblem returns why a check has failed, or else its first warning.
func firstProblem(c api.CDNCheck) string {
	for _, t := range c.Tests {
		if t.Passed == c.Passed && t.Problem != "" {
			return t.Problem
		}
	}
	return ""
}

// An offloadChecker checks a CDN that admits viewers by signatures.
type offloadChecker struct {
	*checker
	site string
	sign signature.Signer

	skew  time.Duration // by how much the CDN's clock is ahead
	leaks bool          // it has served a segment that it should have refused
}

func checkOffload(ctx context.Context, transport http.RoundTripper, p *Provider, sign signature.Signer) *offloadChecker {
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	c := &offloadChecker{checker: newChecker(ctx, transport, p.Site), site: p.Site, sign: sign}
	c.result.CDN = p.Name
	c.url = func(path string) string { return c.signed(path, c.dir, signedFor) }
	c.run()
	return c
}

// signed returns the URL of a path with a signature for a prefix, which lasts so long by the CDN's clock.
func (c *offloadChecker) signed(path, prefix string, lasts time.Duration) string {
	return c.site + path + "?" + c.sign(prefix, time.Now().Add(c.skew+lasts))
}

func (c *offloadChecker) run() {
	const segment = publicObject + "/high/a.m4s"
	unsigned := c.fetch(c.site + c.dir + publicObject + "/clock.m4s")
	if unsigned.err != nil {
		c.record("The CDN responds", unsigned.problem())
		return
	}
	c.advise("Its clock agrees with the edge's", c.readClock(unsigned))
	served := fetch(c.ctx, c.transport, call{url: c.url(c.dir + segment), fields: map[string]string{"Origin": "null"}})
	if served.PullKey == keyFormer {
		served.PullKey = keyWrong
	}
	if !c.record("A signed segment plays", served.problemOfSigned()) {
		c.leaks = unsigned.isFromEdge()
		return
	}
	c.record("Web pages may read it", corsProblem(served))
	c.record("Players may add parameters", c.parameters(segment))
	c.record("Segments are cached for all viewers", cmp.Or(c.caching(segment), c.caching(publicObject+"/high/a.ts")))
	c.record("An unsigned request is refused", c.refusal(c.site+c.dir+segment,
		"it serves segments without a signature: switch on its check of signed URLs, in front of its cache"))
	c.record("An expired signature is refused", c.refusal(c.signed(c.dir+segment, c.dir, -2*signedFor),
		"it serves segments with an expired signature: it has to check the expiry of each request, in front of its cache"))
	c.record("A signature opens only its directory", c.otherDirectory(segment))
	c.record("Private responses are not shared", c.sharing(personalObject+"/a.m4s", privateObject+"/a.m4s"))
	c.record("Errors are not kept", c.keptErrors())
}

// readClock takes the CDN's time from a response that it has not cached, and returns a warning if that differs.
func (c *offloadChecker) readClock(r reply) string {
	date, err := http.ParseTime(r.header.Get("Date"))
	if err != nil {
		return ""
	}
	skew := time.Until(date)
	if skew.Abs() <= skewStep {
		return ""
	}
	c.skew = skew.Round(skewStep)
	return fmt.Sprintf("its clock and the edge's are about %v apart: weir signs by the CDN's, but check NTP on both", c.skew.Abs())
}

func corsProblem(r reply) string {
	if slices.Equal(r.header.Values(web.AllowOrigin), []string{"*"}) {
		return ""
	}
	return "browsers would refuse its segments: it has to send " + web.AllowOrigin + ": * exactly once"
}

func (c *offloadChecker) parameters(object string) string {
	r := c.fetch(c.url(c.dir+object) + "&CMCD=su")
	if r.err != nil || r.isFromEdge() {
		return r.problem()
	}
	return "it refuses a signed URL to which a player has added CMCD: its signature check has to ignore other parameters"
}

// caching requests an object as several viewers do, each with another signature.
func (c *offloadChecker) caching(object string) string {
	repeats, problem := c.repeats(cacheTries, func(try int) reply {
		return c.fetch(c.signed(c.dir+object, c.dir, signedFor+time.Duration(2*try+2)*time.Second))
	})
	if repeats || problem != "" {
		return problem
	}
	return fmt.Sprintf("it fetches a %s segment from the edges for each viewer: have it cache that extension, with only the path in its cache key",
		object[strings.LastIndexByte(object, '.'):])
}

// refusal returns the problem if the CDN serves a URL.
func (c *offloadChecker) refusal(url, problem string) string {
	switch r := c.fetch(url); {
	case r.err != nil:
		return r.problem()
	case r.isFromEdge():
		c.leaks = true
		return problem
	}
	return ""
}

// otherDirectory requests a cached segment as a viewer could who may only have a lower rendition.
func (c *offloadChecker) otherDirectory(object string) string {
	const problem = "a signature for one rendition opens another: it has to check the path of each request, as its recipe says"
	path, own := c.dir+object, c.dir+publicObject+"/low/"
	_, claimed, _ := strings.Cut(c.url(path), "?")
	return cmp.Or(
		c.refusal(c.signed(path, own, signedFor), problem),
		c.refusal(c.signed(own+"../high/a.m4s", own, signedFor), problem),
		c.refusal(c.site+path+"?"+forged(claimed), "it serves segments with a forged signature: it has to verify each one with the key"))
}

// forged returns a query with one letter changed in the middle of its signature.
func forged(query string) string {
	_, rest, isPolicy := strings.Cut(query, "&Signature=")
	if !isPolicy {
		rest = query // the token comes first, and ends with its signature
	}
	value, _, _ := strings.Cut(rest, "&")
	at := len(query) - len(rest) + len(value) - 20
	other := "A"
	if query[at] == 'A' {
		other = "B"
	}
	return query[:at] + other + query[at+1:]
}
