package s3

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/fixture/s3server"
	"weir/bench/tier"
	"weir/internal/storage/blob"
)

// allSay fails the test unless each call fails with its step and these words.
func allSay(t *testing.T, b *Bucket, words ...string) {
	t.Helper()
	_, errGet := b.Get(t.Context(), "a", 0, -1)
	_, errStat := b.Stat(t.Context(), "a")
	_, errCheck := b.Check(t.Context())
	says(t, put(b, "a", []byte("x")), append(words, "store s3://")...)
	says(t, errGet, append(words, "read s3://")...)
	says(t, errStat, append(words, "read s3://")...)
	says(t, b.Delete(t.Context(), "a"), append(words, "delete s3://")...)
	says(t, errCheck, append(words, "list s3://")...)
	says(t, errors.New(strings.Join(b.Warnings().Texts(), "")), words...)
}

func TestMistakesNameTheirKnob(t *testing.T) {
	t.Parallel()
	url := s3server.Start(t).URL
	withKeys := func(id, secret string) Options {
		return Options{Getenv: environment("AWS_ACCESS_KEY_ID", id, "AWS_SECRET_ACCESS_KEY", secret)}
	}
	allSay(t, open(t, url, Options{Bucket: "absent"}), `no bucket "absent"`, "store.s3.bucket")
	allSay(t, open(t, url, withKeys("OTHER", s3server.SecretKey)), "wrong credentials", "access key in the environment")
	allSay(t, open(t, url, withKeys(s3server.AccessKey, "other")), "wrong credentials", "secret key in the environment")
	allSay(t, open(t, url, withKeys("", "")), "no credentials", "store.s3.credentials_file")
	allSay(t, open(t, url, Options{Region: "eu-west-3"}), `region "us-east-1", not "eu-west-3"`, "store.s3.region")
	_, err := open(t, strings.Replace(url, "http", "https", 1), Options{}).Stat(t.Context(), "a")
	says(t, err, "plain HTTP", "store.s3.endpoint")
}

// The clock is a fake one, and the server is real.
func TestAClockThatIsOffIsMeasured(t *testing.T) {
	url, now := s3server.Start(t).URL, time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now.Add(-3*time.Hour - 32*time.Minute)))
		b := open(t, url, Options{Timeout: time.Hour})
		b.transport.next.(*http.Transport).DisableKeepAlives = true
		allSay(t, b, "clock is 3h3", "behind", "NTP")
	})
}

func TestAMissingPermissionIsNamed(t *testing.T) {
	t.Parallel()
	b := open(t, s3server.StartWith(t, s3server.Options{ReadOnly: true}).URL, Options{})
	b.probe(t.Context())
	if len(b.Warnings()) > 0 {
		t.Errorf("an origin that only reads is warned: %q", b.Warnings())
	}
	_, err := b.Check(t.Context())
	says(t, err, "store s3://media/", "no permission", "s3:PutObject")
	if _, err := b.Stat(t.Context(), "a"); !errors.Is(err, blob.ErrNotFound) || len(b.Warnings()) != 1 {
		t.Errorf("after a read that works: %v, warnings %q", err, b.Warnings())
	}
}

func TestACertificateMustBeTrusted(t *testing.T) {
	t.Parallel()
	donor := httptest.NewTLSServer(nil) // of a certificate for 127.0.0.1
	donor.Close()
	key, err := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	must(t, err)
	o := s3server.Options{
		CertFile: write(t, "cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: donor.Certificate().Raw}))),
		KeyFile:  write(t, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))),
	}
	server := s3server.StartWith(t, o)
	allSay(t, open(t, server.URL, Options{}), "unknown authority", "store.s3.ca_file")

	roots := x509.NewCertPool()
	roots.AddCert(donor.Certificate())
	for _, o := range []Options{{Roots: roots}, {CredentialsFile: server.CredentialsFile, Getenv: environment("AWS_CA_BUNDLE", o.CertFile)}} {
		_, err = open(t, server.URL, o).Check(t.Context())
		must(t, err)
	}
}

func write(t *testing.T, name, text string) string {
	t.Helper()
	name = filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

// serve returns a bucket whose server is h.
func serve(t *testing.T, o Options, h http.HandlerFunc) *Bucket {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return open(t, s.URL, o)
}

func TestAnswersOfOtherServersAreExplained(t *testing.T) {
	t.Parallel()
	const token = "a-session-token"
	f := func(status int, body string, wantRequests int32, words ...string) error {
		t.Helper()
		var requests atomic.Int32
		b := serve(t, Options{Getenv: environment("AWS_ACCESS_KEY_ID", s3server.AccessKey, "AWS_SECRET_ACCESS_KEY", s3server.SecretKey, "AWS_SESSION_TOKEN", token)},
			func(w http.ResponseWriter, r *http.Request) {
				requests.Add(1)
				w.Header().Set("Location", "/elsewhere")
				w.WriteHeader(status)
				fmt.Fprint(w, strings.ReplaceAll(body, "ECHO", r.Header.Get("X-Amz-Security-Token")+" "+r.Header.Get("Authorization")))
			})
		_, err := b.Stat(t.Context(), "a")
		says(t, err, words...)
		if text := fmt.Sprint(err, b.Warnings()); requests.Load() != wantRequests || strings.Contains(text, token) || strings.Contains(text, s3server.AccessKey) {
			t.Errorf("%d requests, want %d: %s", requests.Load(), wantRequests, text)
		}
		return err
	}
	code := func(code, more string) string { return "<Error><Code>" + code + "</Code>" + more + "</Error>" }
	f(404, "404 page not found", 1, "not as an S3 server does", "store.s3.endpoint")
	f(404, "<html><body>ECHO</body></html>", 1, "not as an S3 server does")
	f(502, "ECHO", tries, "answers 502")
	f(409, code("OperationAborted", ""), tries, "409 OperationAborted")
	f(503, code("SlowDown", ""), tries, "503 SlowDown")
	f(400, code("ExpiredToken", "<Token-0>ECHO</Token-0>"), 1, "session token in the environment")
	f(400, code("InvalidArgument", "<Message>ECHO</Message>"), 1, "InvalidArgument", "***")
	f(400, code("AuthorizationHeaderMalformed", "<Region>eu-north-1</Region>"), 1, `"eu-north-1"`, "store.s3.region")
	f(307, code("TemporaryRedirect", ""), 1, "store.s3.endpoint")
	f(403, code("AccessDenied", ""), 1, "s3:GetObject and s3:ListBucket")
	if err := f(507, code("XMinioStorageFull", ""), 1); !errors.Is(err, blob.ErrNoSpace) {
		t.Error(err)
	}
}

// A viewer must never get other bytes, or fewer, as if they were right.
func TestWrongBodiesAreErrors(t *testing.T) {
	t.Parallel()
	b := serve(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		switch r.URL.Path + r.URL.Query().Get("prefix") {
		case "/media/cut":
			w.Header().Set("Content-Length", "20")
		case "/media/short":
			w.Header().Set("Content-Range", "bytes 0-9/20")
		case "/media/endless":
			for _, err := fmt.Fprint(w, "<ListBucketResult>"); err == nil; {
				_, err = fmt.Fprint(w, strings.Repeat(" ", 1<<16))
			}
		case "/media/":
			fmt.Fprint(w, "<ListBucketResult><Contents><Key>b</Key></Contents><Contents><Key>a</Key></Contents></ListBucketResult>")
			return
		}
		fmt.Fprint(w, "0123456789")
	})
	_, err := b.Get(t.Context(), "whole", 3, 2)
	says(t, err, "range")
	for _, key := range []string{"cut", "short"} {
		if got, err := blob.ReadAll(t.Context(), b, key, 100); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s: %q, %v", key, got, err)
		}
	}
	for _, err = range b.List(t.Context(), "", "") {
	}
	says(t, err, "order")
	for _, err = range b.List(t.Context(), "endless", "") {
	}
	says(t, err, "too large")
}

// An endpoint with the port of the server's console must not swallow uploads, or look like an empty bucket.
func TestAWebPageIsNoBucket(t *testing.T) {
	t.Parallel()
	b := serve(t, Options{}, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html><body>Log in</body></html>") })
	says(t, put(b, "a", []byte("x")), "not as an S3 server does", "store.s3.endpoint")
	var err error
	for _, err = range b.List(t.Context(), "", "") {
	}
	says(t, err, "not as an S3 server does")
}

func TestAServerThatHangsIsGivenUp(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	over := make(chan struct{})
	defer close(over)
	b := serve(t, Options{Timeout: 200 * time.Millisecond}, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/media/begun" {
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			fmt.Fprint(w, "the beginning")
			w.(http.Flusher).Flush()
		}
		<-over
	})
	for _, key := range []string{"silent", "begun"} {
		_, err := blob.ReadAll(t.Context(), b, key, 100)
		says(t, err, key, "no progress for 200ms", "store.s3.timeout")
	}
	says(t, put(b, "a", make([]byte, partSize)), "no progress")
}

func TestSlowReadersDoNotHoldUpUploads(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := serve(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("ETag", `"1"`)
		if r.Method == http.MethodGet {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	})
	for range 512 {
		body, err := b.Get(t.Context(), "film", 0, -1)
		must(t, err)
		defer body.Close()
	}
	must(t, put(b, "a", []byte("x")))
}

// The timeout is for stalls: a slow line, or a viewer who pauses, may take much longer.
func TestSlowTransfersAreNotGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := open(t, "http://127.0.0.1:1", Options{})
		intercept(b, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
			slowly := func(from io.Reader) io.Reader {
				return readerFunc(func(p []byte) (int, error) {
					time.Sleep(19 * time.Second)
					if r.Context().Err() != nil {
						return 0, r.Context().Err()
					}
					return from.Read(p[:1])
				})
			}
			res := respond(200, "")
			res.Header.Set("ETag", `"1"`)
			if r.Body != nil {
				_, err := io.ReadAll(slowly(r.Body))
				return res, err
			}
			res.Header.Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			res.Body = io.NopCloser(slowly(strings.NewReader("slow")))
			return res, nil
		})
		must(t, put(b, "a", []byte("slow")))
		body, err := b.Get(t.Context(), "a", 0, -1)
		must(t, err)
		defer body.Close()
		time.Sleep(time.Hour)
		if got, err := io.ReadAll(body); string(got) != "slow" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	})
}
