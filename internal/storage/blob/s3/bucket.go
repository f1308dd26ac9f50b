// Package s3 keeps objects in a bucket of a server that speaks Amazon's S3 protocol.
//
// It connects to the endpoint that it is given and to nothing else: there is no default endpoint, no
// redirect is followed, and no metadata service is asked for credentials. Each upload carries checksums.
// Memory, connections and waits are bounded. Errors name the config key to change, and hold no secret.
package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"weir/internal/storage/blob"
)

// Options configure a [Bucket]. Where Endpoint, Region, Roots, Profile or CredentialsFile is not given,
// the environment and the shared files of the AWS tools say it.
type Options struct {
	Endpoint  string // as https://s3.example.com
	Bucket    string
	Region    string // the one in the endpoint's name comes before the environment's; if nothing says it, us-east-1
	Prefix    string // the directory of the bucket that holds all objects; "": its top
	PathStyle *bool  // the bucket's name goes into the path, not the host; nil: unless the provider is known to prefer the host

	Roots           *x509.CertPool // who may sign the server's certificate
	Profile         string
	CredentialsFile string
	Getenv          func(string) string // nil: os.Getenv

	// Timeout is how long a request may make no progress. 0: 20 s.
	Timeout time.Duration
	// Swept are the prefixes of keys below which Run aborts abandoned uploads. Others may share the bucket.
	Swept []string

	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// A Bucket is a [blob.Store].
type Bucket struct {
	client    *minio.Core
	transport *transport
	keys      *keySource
	endpoint  string
	name      string
	region    string
	prefix    string // "" or with a slash at its end
	swept     []string
	buffers   *semaphore.Weighted // bytes of uploads in memory
	health    health
	hoards    atomic.Bool // deleted objects stay in the bucket for ever
	metrics   *metrics
	log       *slog.Logger
}

// New returns a bucket without asking its server. Credentials may still be missing.
func New(o Options) (*Bucket, error) {
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	shared := sharedFilesOf(&o)
	endpoint, err := shared.complete(&o)
	if err != nil {
		return nil, err
	}
	if err := s3utils.CheckValidBucketName(o.Bucket); err != nil {
		return nil, fmt.Errorf("store.s3.bucket: %q: %w", o.Bucket, err)
	}
	b := &Bucket{keys: &keySource{files: shared}, endpoint: endpoint.Scheme + "://" + endpoint.Host, name: o.Bucket,
		region: o.Region, swept: o.Swept,
		buffers: semaphore.NewWeighted(uploadMemory), log: cmp.Or(o.Log, slog.New(slog.DiscardHandler))}
	b.prefix = strings.Trim(o.Prefix, "/")
	if b.prefix != "" {
		if err := blob.CheckKey(b.prefix); err != nil {
			return nil, fmt.Errorf("store.s3.prefix: %w", err)
		}
		b.prefix += "/"
	}
	b.metrics = newMetrics(o.Registerer, func() bool { return b.health.failure() == nil })
	b.transport = newTransport(o.Roots, cmp.Or(o.Timeout, 20*time.Second))
	// With a region minio-go asks for no bucket's location, and with these credentials for no others.
	// It would repeat a request with the reader that the last one may still be using, so call does that.
	b.client, err = minio.NewCore(endpoint.Host, &minio.Options{Creds: credentials.New(b.keys), Secure: endpoint.Scheme == "https",
		Transport: b.transport, Region: b.region, BucketLookup: lookup(o.PathStyle), MaxRetries: 1})
	if err != nil {
		return nil, fmt.Errorf("store.s3.endpoint: %w", err)
	}
	b.client.SetS3EnableDualstack(strings.Contains(endpoint.Host, ".dualstack.")) // else it changes Amazon's hosts
	return b, nil
}

func lookup(pathStyle *bool) minio.BucketLookupType {
	switch {
	case pathStyle == nil:
		return minio.BucketLookupAuto
	case *pathStyle:
		return minio.BucketLookupPath
	}
	return minio.BucketLookupDNS
}

// ParseEndpoint checks the URL of a server. Its error does not repeat the text, which may hold a secret.
func ParseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return nil, errors.New("not a URL with http or https, as https://s3.example.com")
	case u.User != nil:
		return nil, errors.New("the URL must not hold keys: put them into store.s3.credentials_file")
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		return nil, errors.New("the URL must end after the host or port: the rest belongs in store.s3.bucket and store.s3.prefix")
	}
	return u, nil
}

// String says where the objects are.
func (b *Bucket) String() string {
	return fmt.Sprintf("s3://%s/%s at %s", b.name, b.prefix, b.endpoint)
}

// Close closes idle connections.
func (b *Bucket) Close() { b.transport.close() }

// failed adds the step and the object to an error.
func (b *Bucket) failed(step, key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s s3://%s/%s%s: %w", step, b.name, b.prefix, key, err)
}

// Get implements [blob.Store].
func (b *Bucket) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	if err := blob.CheckCall(ctx, key, off); err != nil {
		return nil, b.failed("read", key, err)
	}
	body, _, err := b.get(ctx, key, off, n)
	return body, b.failed("read", key, err)
}

// get also describes the whole object, unless the range begins beyond its end.
func (b *Bucket) get(ctx context.Context, key string, off, n int64) (io.ReadCloser, *blob.Info, error) {
	var o minio.GetObjectOptions
	switch last := off + max(n, 1) - 1; {
	case n >= 0 && last >= off:
		o.Set("Range", fmt.Sprintf("bytes=%d-%d", off, last))
	case off > 0:
		o.Set("Range", fmt.Sprintf("bytes=%d-", off))
	}
	var r io.ReadCloser
	var info blob.Info
	err := b.call(ctx, opGet, func() error {
		opened, object, header, err := b.client.GetObject(ctx, b.name, b.prefix+key, o)
		if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return nil
		}
		if err != nil {
			return err
		}
		info = infoOf(key, object)
		var from, to int64
		if got := header.Get("Content-Range"); got != "" {
			_, err = fmt.Sscanf(got, "bytes %d-%d/%d", &from, &to, &info.Size)
		}
		if err != nil || from != off && info.Size > 0 {
			return errors.Join(errNoRanges, opened.Close())
		}
		r = opened
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	if r == nil {
		return io.NopCloser(bytes.NewReader(nil)), nil, nil
	}
	left := max(info.Size-off, 0)
	switch {
	case info.Size < 0: // sent in chunks, which show by themselves whether they are complete
		left = -1
	case n >= 0:
		left = min(left, n)
	}
	return &body{ctx: ctx, bucket: b, key: key, r: r, left: left}, &info, nil
}

func infoOf(key string, o minio.ObjectInfo) blob.Info {
	return blob.Info{Key: key, Size: o.Size, Modified: o.LastModified, Tag: o.ETag}
}

// Stat implements [blob.Store]. It asks for one byte: the answer to a HEAD has no body, so it would not
// tell a missing object from a missing bucket, or say why it is a refusal.
func (b *Bucket) Stat(ctx context.Context, key string) (blob.Info, error) {
	if err := blob.CheckCall(ctx, key, 0); err != nil {
		return blob.Info{}, b.failed("read", key, err)
	}
	body, info, err := b.get(ctx, key, 0, 1)
	if err != nil {
		return blob.Info{}, b.failed("read", key, err)
	}
	_, err = io.Copy(io.Discard, body) // so that the connection is used again
	if err = errors.Join(err, body.Close()); err != nil {
		return blob.Info{}, err
	}
	if info != nil && info.Size >= 0 {
		return *info, nil
	}
	var object minio.ObjectInfo // an empty one has no first byte
	err = b.call(ctx, opGet, func() (err error) {
		object, err = b.client.StatObject(ctx, b.name, b.prefix+key, minio.StatObjectOptions{})
		if minio.ToErrorResponse(err).StatusCode == http.StatusNotFound {
			return blob.ErrNotFound
		}
		return err
	})
	return infoOf(key, object), b.failed("read", key, err)
}

// pageSize is how many objects S3 lists in one answer at most.
const pageSize = 1000

// List implements [blob.Store]. It passes over objects whose names are no keys, such as the markers of folders.
func (b *Bucket) List(ctx context.Context, prefix, after string) iter.Seq2[blob.Info, error] {
	return func(yield func(blob.Info, error) bool) {
		for after := after; ; {
			page, err := b.page(ctx, prefix, after, pageSize)
			if err != nil {
				yield(blob.Info{}, b.failed("list", prefix, err))
				return
			}
			for _, info := range page {
				if blob.CheckKey(info.Key) == nil && !yield(info, nil) {
					return
				}
			}
			if len(page) < pageSize {
				return
			}
			after = page[len(page)-1].Key
		}
	}
}

// page lists n objects, or fewer if there are no more.
func (b *Bucket) page(ctx context.Context, prefix, after string, n int) (page []blob.Info, err error) {
	o := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true, MaxKeys: n, FetchOwner: new(false)}
	if after != "" {
		o.StartAfter = b.prefix + after
	}
	err = b.call(ctx, opList, func() error {
		page = nil
		last := o.StartAfter
		for object := range b.client.ListObjectsIter(ctx, b.name, o) {
			if object.Err != nil {
				return object.Err
			}
			if object.Key <= last || !strings.HasPrefix(object.Key, o.Prefix) {
				return errUnsorted
			}
			last = object.Key
			page = append(page, infoOf(object.Key[len(b.prefix):], object))
			if len(page) == n {
				return nil
			}
		}
		return ctx.Err() // the iterator ends without a word when ctx does
	})
	return page, err
}

// Delete implements [blob.Store].
func (b *Bucket) Delete(ctx context.Context, key string) error {
	if err := blob.CheckCall(ctx, key, 0); err != nil {
		return b.failed("delete", key, err)
	}
	return b.delete(blob.Patient(ctx), key)
}

func (b *Bucket) delete(ctx context.Context, key string) error {
	err := b.call(ctx, opDelete, func() error {
		return b.client.RemoveObject(ctx, b.name, b.prefix+key, minio.RemoveObjectOptions{})
	})
	if errors.Is(err, blob.ErrNotFound) { // Amazon answers 204, some others 404
		return nil
	}
	return b.failed("delete", key, err)
}

// A body is the part of an object that Get was asked for.
type body struct {
	ctx    context.Context
	bucket *Bucket
	key    string
	r      io.ReadCloser
	left   int64 // negative: unknown
}

func (b *body) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	if b.left > 0 {
		p = p[:min(int64(len(p)), b.left)]
	}
	n, err := b.r.Read(p)
	b.left -= int64(n)
	b.bucket.metrics.received.Add(float64(n))
	if err == io.EOF && b.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	if err != nil && err != io.EOF {
		err = b.bucket.failed("read", b.key, b.bucket.note(b.ctx, opGet, err))
	}
	return n, err
}

func (b *body) Close() error { return b.r.Close() }
