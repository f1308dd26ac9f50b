package e2e

import (
	"bufio"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/internal/fixture/nginxcdn"
	"weir/bench/tier"
	"weir/edge/cdn/signature"
)

const (
	recipeKey, secondRecipeKey = "0123456789abcdef0123456789abcdef", "fedcba9876543210fedcba9876543210"
	recipePullKey              = "the-pull-key-of-the-recipes"
	signedDir, stubSegment     = "/live/news/720p/", "the bytes of a segment"
)

// A stubEdge responds to a CDN as an edge does. A file's name chooses its response.
type stubEdge struct {
	addr string

	mu    sync.Mutex
	pulls []*http.Request
}

func newStubEdge(t *testing.T) *stubEdge {
	e := &stubEdge{}
	s := httptest.NewServer(e)
	t.Cleanup(s.Close)
	e.addr = s.Listener.Addr().String()
	return e
}

func (e *stubEdge) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.Host {
	case "broken.test":
		panic(http.ErrAbortHandler)
	case "unreachable.test":
		w.WriteHeader(522) // as Cloudflare reports it
		return
	case "uncertified.test":
		w.WriteHeader(526)
		return
	case "a.silent.test", "b.silent.test", "c.silent.test":
		<-r.Context().Done()
		return
	}
	e.mu.Lock()
	e.pulls = append(e.pulls, r)
	e.mu.Unlock()
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Vary", "Weir-CDN-Key")
	w.Header().Set("Cache-Control", "public, max-age=60")
	switch strings.TrimPrefix(r.URL.Path, signedDir) {
	case "missing.m4s":
		w.WriteHeader(http.StatusNotFound)
		return
	case "broken.m4s":
		panic(http.ErrAbortHandler)
	case "private.m4s":
		w.Header().Set("Cache-Control", "private, max-age=60")
	case "slow.m4s":
		time.Sleep(300 * time.Millisecond) // so that viewers' requests overlap
	case "held.m4s":
		time.Sleep(silenceCosts + time.Second) // as a blocking request is
	case "pausing.m4s":
		fmt.Fprint(w, stubSegment[:4])
		w.(http.Flusher).Flush()
		time.Sleep(silenceCosts + time.Second)
		fmt.Fprint(w, stubSegment[4:])
		return
	}
	http.ServeContent(w, r, "", time.Time{}, strings.NewReader(stubSegment))
}

// pulled returns the requests for the paths that end so.
func (e *stubEdge) pulled(suffix string) []*http.Request {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(e.pulls), func(r *http.Request) bool { return !strings.HasSuffix(r.URL.Path, suffix) })
}

// sendAsWritten sends a target that Go's client would clean. Each response must let pages read it.
func sendAsWritten(t *testing.T, site, method, target string, fields ...string) outcome {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(site, "http://"))
	if err != nil {
		return outcome{&http.Response{}, err.Error()}
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute)) // it only catches a hang
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\n%s\r\n\r\n", method, target, strings.Join(append(fields, "Host: cdn.test", "Connection: close"), "\r\n"))
	resp, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
	if err != nil {
		return outcome{&http.Response{}, err.Error()}
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body) // callers compare it
	if got := fmt.Sprint(resp.Header["Access-Control-Allow-Origin"], resp.Header["Vary"]); got != "[*] []" {
		t.Errorf("%s %s: Access-Control-Allow-Origin and Vary are %s", method, target, got)
	}
	return outcome{resp, string(body)}
}

func signedQuery(t *testing.T, key, prefix string, lasts time.Duration) string {
	t.Helper()
	sign, err := signature.New(signature.Weir, "", key, "")
	if err != nil {
		t.Fatal(err)
	}
	return "?" + sign(prefix, time.Now().Add(lasts))
}

// madeUpQuery has a token that weir would not make, with a correct HMAC-SHA256.
func madeUpQuery(key, header, claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(header)) + "." + encode([]byte(claims))
	return "?token=" + signed + "." + hs256Of(key, signed)
}

func hs256Of(key, text string) string {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(text))
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
}

// admitsOnlySignedRequests checks what both recipes have in common. They have the two keys, and "short".
func admitsOnlySignedRequests(t *testing.T, site string, edge *stubEdge) {
	const segment, hs256, open = signedDir + "1.m4s", `{"alg":"HS256"}`, `{"path":["/"],"exp":9999999999}`
	valid := signedQuery(t, recipeKey, signedDir, time.Hour)
	f := func(status int, method, target string, fields ...string) outcome {
		t.Helper()
		r := sendAsWritten(t, site, method, target, fields...)
		if r.StatusCode != status || status == http.StatusOK && method == "GET" && r.body != stubSegment {
			t.Errorf("%s %s: %d %.80q, want %d", method, target, r.StatusCode, r.body, status)
		}
		return r
	}
	f(200, "GET", segment+valid, "Cookie: a=b", "Authorization: Bearer c", "Weir-CDN-Key: guess", "Weir-Key-Request: 1")
	f(200, "GET", segment+signedQuery(t, secondRecipeKey, signedDir, time.Hour))
	f(200, "GET", segment+valid+"&CMCD=br%3D200%2Cnor%3D%22..%2F2.m4s%22")
	f(200, "GET", segment+"?CMCD=bs&"+valid[1:])
	f(200, "GET", segment+madeUpQuery(recipeKey, hs256, `{"path":["/vod/","/live/"],"exp":9999999999}`))
	f(200, "HEAD", segment+valid)
	f(404, "GET", signedDir+"missing.m4s"+valid)
	for ranges, want := range map[string]string{"0-": stubSegment, "4-8": "bytes"} {
		if r := f(206, "GET", segment+valid, "Range: bytes="+ranges); r.body != want {
			t.Errorf("bytes=%s: %q", ranges, r.body)
		}
	}

	before := len(edge.pulled(""))
	f(403, "GET", segment)
	f(403, "HEAD", segment)
	f(403, "GET", segment+"?token=")
	f(403, "GET", segment+"?token=a.b."+strings.Repeat("c", 43))
	f(403, "GET", segment+valid[:len(valid)-1])
	f(403, "GET", segment+signedQuery(t, recipeKey, signedDir, -2*time.Second))
	f(403, "GET", segment+signedQuery(t, recipeKey, "/live/news/360p/", time.Hour))
	f(403, "GET", segment+signedQuery(t, recipeKey, "/news/", time.Hour))
	f(403, "GET", segment+signedQuery(t, recipeKey+"x", signedDir, time.Hour))
	f(403, "GET", segment+madeUpQuery("", hs256, open))
	f(403, "GET", segment+madeUpQuery("short", hs256, open))
	none := madeUpQuery(recipeKey, `{"alg":"none"}`, open)
	f(403, "GET", segment+none)
	f(403, "GET", segment+none[:len(none)-43])
	for _, claims := range []string{`{"path":["/"]}`, `{"path":["/"],"exp":"9999999999"}`, `{"exp":9999999999}`, `{"path":"/","exp":9999999999}`, `null`, `{`} {
		f(403, "GET", segment+madeUpQuery(recipeKey, hs256, claims))
	}
	for _, way := range []string{"../", "./", "/", `..\`, "%2e%2e/", ".%2E/", "..%2f", "..%5C"} {
		f(403, "GET", signedDir+way+"1080p/1.m4s"+valid)
	}
	f(403, "GET", signedDir+".."+valid)
	f(405, "POST", segment+valid, "Content-Length: 0")
	f(405, "DELETE", segment+valid)
	if r := f(204, "OPTIONS", segment, "Access-Control-Request-Headers: cmcd-request"); r.Header.Get("Access-Control-Allow-Headers") != "cmcd-request" {
		t.Errorf("OPTIONS: %v", r.Header)
	}
	if more := len(edge.pulled("")) - before; more > 0 {
		t.Errorf("%d refused requests have reached the edge", more)
	}

	for _, r := range edge.pulled("") {
		h := r.Header
		if h.Get("Weir-CDN-Key") != recipePullKey || r.RequestURI != r.URL.Path || cmp.Or(h.Get("Cookie"), h.Get("Authorization"), h.Get("Weir-Key-Request")) != "" {
			t.Errorf("the edge has received %s with %v", r.RequestURI, h)
		}
	}
}

// nginx sends a segment only to viewers with a signature, and fetches it once for all of them. One of its edges is down.
func TestTheSignedRecipeForNginx(t *testing.T) {
	story(t, tier.Edge)
	edge, nginx := newStubEdge(t), nginxcdn.New(t)
	nginx.Configure(nginxcdn.Options{Edges: []string{testport.Loopback(t, 1)(), edge.addr}, Keys: recipeKey + "  short " + secondRecipeKey, PullKey: recipePullKey})
	admitsOnlySignedRequests(t, nginx.URL, edge)

	valid := signedQuery(t, recipeKey, signedDir, time.Hour)
	var crowd sync.WaitGroup
	for range 10 {
		crowd.Go(func() {
			if r := sendAsWritten(t, nginx.URL, "GET", signedDir+"slow.m4s"+valid, "Range: bytes=0-"); r.body != stubSegment {
				t.Errorf("one of a crowd: %d %q", r.StatusCode, r.body)
			}
		})
	}
	crowd.Wait()
	for _, file := range []string{"missing.m4s", "private.m4s", "private.m4s"} {
		sendAsWritten(t, nginx.URL, "GET", signedDir+file+valid)
	}
	for file, want := range map[string]int{"/1.m4s": 1, "slow.m4s": 1, "missing.m4s": 2, "private.m4s": 2} {
		if got := len(edge.pulled(file)); got != want {
			t.Errorf("nginx has fetched %s %d times, want %d", file, got, want)
		}
	}
	if log := nginx.AccessLog(); !strings.Contains(log, `1.m4s" 200 22 HIT`) || strings.Contains(log, "token") {
		t.Errorf("the access log:\n%s", log)
	}
}

// startWorker runs the worker in Cloudflare's runtime, which has no cache, and returns its URL.
func startWorker(t *testing.T, dir string, edge *stubEdge, edges string) string {
	t.Helper()
	recipe(t, dir, "cloudflare-worker.js")
	return startWorkerd(t, dir, edge, edges, `(name = "worker.js", esModule = embed "cloudflare-worker.js")`)
}

// startWorkerd runs a list of modules, of which the first handles the requests.
func startWorkerd(t *testing.T, dir string, edge *stubEdge, edges, modules string) string {
	t.Helper()
	needPackage(t, "judge-cdn/node_modules/workerd")
	listen := testport.Loopback(t, 1)()
	// All that the worker fetches goes to the stub, whatever its host.
	config := fmt.Sprintf(`using Workerd = import "/workerd/workerd.capnp";
		const config :Workerd.Config = (
			sockets = [(name = "http", address = %q, http = (), service = "cdn")],
			services = [
				(name = "edge", external = (address = %q, http = (cfBlobHeader = "Cf-Options"))),
				(name = "cdn", worker = (
					modules = [%s],
					compatibilityDate = "2025-06-01",
					globalOutbound = "edge",
					bindings = [(name = "WEIR_KEYS", text = %q), (name = "WEIR_PULL_KEY", text = %q),
						(name = "WEIR_EDGES", text = %q)]))]);`,
		listen, edge.addr, modules, recipeKey+"  short "+secondRecipeKey, recipePullKey, edges)
	file := filepath.Join(dir, "config.capnp")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	start(t, "workerd", "judge-cdn/node_modules/.bin/workerd", "serve", file)
	visitor{address: "127.0.0.1"}.awaits(t, "http://"+listen, http.StatusForbidden, "")
	return "http://" + listen
}

// Two of the worker's edges are down.
func TestTheWorkerForCloudflare(t *testing.T) {
	story(t, tier.Edge)
	edge, dir := newStubEdge(t), t.TempDir()
	admitsOnlySignedRequests(t, startWorker(t, dir, edge, "http://broken.test http://unreachable.test http://edge.test/"), edge)
	for _, r := range edge.pulled("") {
		if got := r.Header.Get("Cf-Options"); got != `{"cacheEverything":true,"cacheTtlByStatus":{"300-599":-1}}` {
			t.Errorf("the options for Cloudflare's cache: %s", got)
		}
	}

	worker := filepath.Join(dir, "cloudflare-worker.js")
	const tools = "../../../ui/node_modules/.bin/"
	plays(t, start(t, "tsc", tools+"tsc", "--noEmit", "--allowJs", "--checkJs", "--strict", "--target", "es2023", "--skipLibCheck", worker), time.Minute, true)
	plays(t, start(t, "biome", tools+"biome", "ci", "--error-on-warnings", "--indent-style=space", "--line-width=120", worker), time.Minute, false)
}

// CloudFront would refuse every viewer if weir's queries differed from those of AWS's SDK.
func TestCloudFrontSignaturesAreThoseOfAWS(t *testing.T) {
	story(t, tier.Edge)
	needPackage(t, "judge-cdn/node_modules/@aws-sdk/cloudfront-signer")
	const site, expires = "https://d111111abcdef8.cloudfront.net", 2_000_000_000
	f := func(private any, err error) {
		t.Helper()
		der, notWritten := x509.MarshalPKCS8PrivateKey(private)
		key := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
		sign, refused := signature.New(signature.CloudFront, site, key, "K2JCJMDEHXQW5F")
		if err := cmp.Or(err, notWritten, refused); err != nil {
			t.Fatal(err)
		}
		for _, prefix := range []string{"/vod/a~/", "/vod/a~~/", "/vod/a~~~/"} { // each padding of base64
			query := sign(prefix, time.Unix(expires, 0))
			judge := exec.CommandContext(t.Context(), "node", "judge-cdn/cloudfront.mjs", query, site+prefix+"*", fmt.Sprint(expires))
			judge.Stdin, judge.Stderr = strings.NewReader(key), t.Output()
			out, err := judge.Output()
			// Sorted, they are Key-Pair-Id, Policy and Signature.
			got, want := slices.Sorted(strings.SplitSeq(query, "&")), slices.Sorted(strings.SplitSeq(strings.TrimSpace(string(out)), "&"))
			if _, random := private.(*ecdsa.PrivateKey); random && len(want) == 3 {
				got, want = got[:2], want[:2]
			}
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%T: %v\nweir: %s\nAWS:  %s", private, err, query, out)
			}
		}
	}
	f(rsa.GenerateKey(rand.Reader, 2048))
	f(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
}
