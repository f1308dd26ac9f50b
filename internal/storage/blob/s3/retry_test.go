package s3

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/blob"
)

// overloaded returns a bucket whose server responds with an error for a while, and counts its requests and what it stores.
func overloaded(t *testing.T, status int, code string, lasts time.Duration) (b *Bucket, requests *int, stored *bytes.Buffer) {
	b, requests, stored = open(t, "http://127.0.0.1:1", Options{}), new(int), new(bytes.Buffer)
	end := time.Now().Add(lasts)
	intercept(b, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
		var body []byte
		*requests++
		if r.Body != nil {
			body, _ = io.ReadAll(r.Body)
		}
		switch {
		case time.Now().Before(end):
			return respond(status, "<Error><Code>"+code+"</Code></Error>"), nil
		case r.Method == http.MethodDelete:
			return respond(204, ""), nil
		}
		stored.Write(body)
		res := respond(200, "<ListBucketResult></ListBucketResult>")
		res.Header.Set("ETag", `"1"`)
		res.Header.Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		return res, nil
	})
	return b, requests, stored
}

func TestAnOverloadIsOutlastedWhereNoViewerWaits(t *testing.T) {
	for status, code := range map[int]string{503: "SlowDown", 500: "InternalError", 429: "TooManyRequests"} {
		for name, call := range map[string]func(context.Context, *Bucket) error{
			"put": func(ctx context.Context, b *Bucket) error {
				return b.Put(ctx, "a", io.MultiReader(strings.NewReader("cannot seek")), 11)
			},
			"delete": func(ctx context.Context, b *Bucket) error { return b.Delete(ctx, "a") },
			"get": func(ctx context.Context, b *Bucket) error {
				_, err := blob.ReadAll(blob.Patient(ctx), b, "a", 100)
				return err
			},
			"list": func(ctx context.Context, b *Bucket) (err error) {
				for _, err = range b.List(blob.Patient(ctx), "", "") {
				}
				return err
			},
		} {
			synctest.Test(t, func(t *testing.T) {
				b, requests, stored := overloaded(t, status, code, 50*time.Second)
				err := call(t.Context(), b)
				if err != nil || *requests > 15 || len(b.Warnings()) > 0 || name == "put" && stored.String() != "cannot seek" {
					t.Errorf("%s under %d: %v after %d requests; stored %q, warnings %q", name, status, err, *requests, stored, b.Warnings())
				}
			})
		}
	}
}

func TestALastingOverloadFailsViewersAtOnceAndUploadsAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, requests, _ := overloaded(t, 503, "SlowDown", time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		err := b.Delete(ctx, "a") // a caller with less patience learns the cause, and so does the operator
		says(t, err, "deadline", "503 SlowDown")
		says(t, errors.New(strings.Join(b.Warnings().Texts(), "")), "503 SlowDown")

		began := time.Now()
		*requests = 0
		_, err = b.Get(t.Context(), "a", 0, -1)
		says(t, err, "503 SlowDown")
		if time.Since(began) > time.Second || *requests != tries {
			t.Errorf("a viewer waits %v for %d requests", time.Since(began), *requests)
		}
		began = time.Now()
		says(t, put(b, "a", nil), "503 SlowDown")
		if time.Since(began) < time.Minute || time.Since(began) > 70*time.Second {
			t.Errorf("an upload fails after %v", time.Since(began))
		}
	})
}
