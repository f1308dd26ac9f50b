package s3

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"weir/internal/base/faultlog"
	"weir/internal/transport/web"
)

// An Origin lets an edge read a private bucket like a web server. It signs requests for objects, and for nothing else.
type Origin struct {
	Base  *url.URL       // scheme and host that the requests go to
	Roots *x509.CertPool // who may sign its certificate; nil: the system's authorities

	root   string // path of the bucket and the prefix, without a slash at its end
	region string
	keys   *credentials.Credentials
	log    *slog.Logger
	quiet  faultlog.Log
}

// NewOrigin returns the bucket of o as an origin, without asking its server. It fails if there are no credentials.
func NewOrigin(o Options) (*Origin, error) {
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	shared := sharedFilesOf(&o)
	endpoint, err := shared.complete(&o)
	if err != nil {
		return nil, err
	}
	b := &Origin{Base: &url.URL{Scheme: endpoint.Scheme, Host: endpoint.Host}, Roots: o.Roots, region: o.Region,
		root: strings.TrimSuffix("/"+strings.Trim(o.Prefix, "/"), "/"), keys: credentials.New(&keySource{files: shared}),
		log: cmp.Or(o.Log, slog.New(slog.DiscardHandler))}
	if o.PathStyle == nil && s3utils.IsVirtualHostSupported(*endpoint, o.Bucket) || o.PathStyle != nil && !*o.PathStyle {
		b.Base.Host = o.Bucket + "." + b.Base.Host
	} else {
		b.root = "/" + o.Bucket + b.root
	}
	_, err = b.keys.GetWithContext(nil)
	return b, err
}

// emptySum is the SHA-256 of a request without a body.
const emptySum = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// Handler returns the bucket's objects by their keys as paths. Client sends requests to b.Base.
func (b *Origin) Handler(client web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		path, err := web.PlainPath(req.Path)
		switch {
		case req.Method != http.MethodGet && req.Method != http.MethodHead:
			return web.Text(http.StatusMethodNotAllowed, "a bucket can only be read\n"), nil
		case err != nil || strings.HasSuffix(path, "/") || strings.HasPrefix(path, "/-/"): // it would list objects, or is asked as weir's origin
			return web.Text(http.StatusNotFound, "not found\n"), nil
		}
		keys, err := b.keys.GetWithContext(nil)
		if err != nil {
			return nil, &web.Error{Status: http.StatusBadGateway, Err: errors.New("the edge has no credentials for the bucket")}
		}
		out := req.Clone()
		out.Path, out.Query = b.root+path, ""
		out.Sent = s3utils.EncodePath(out.Path)
		unsigned := http.Request{Method: req.Method, Host: b.Base.Host, URL: &url.URL{Host: b.Base.Host, Path: out.Path},
			Header: http.Header{"X-Amz-Content-Sha256": {emptySum}}}
		for name, values := range signer.SignV4(unsigned, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, b.region).Header {
			out.Header.Set(name, values[0])
		}
		resp, err := client.Serve(ctx, out)
		if err != nil {
			return nil, err
		}
		if resp.Status >= http.StatusMultipleChoices && resp.Status != http.StatusNotModified {
			return b.refusal(ctx, resp), nil
		}
		head := resp.Flatten()
		resp.Base, resp.Header = nil, web.Header{}
		for f := range head.All() {
			if !strings.HasPrefix(strings.ToLower(f.Name), "x-amz-") { // they name versions, encryption keys and metadata
				resp.Header.Add(f.Name, f.Value)
			}
		}
		return resp, nil
	})
}

var errorCode = regexp.MustCompile(`^[A-Za-z]{1,64}$`)

// refusal replaces an error response of the bucket, which may quote the request and its keys.
func (b *Origin) refusal(ctx context.Context, resp *web.Response) *web.Response {
	defer resp.Close()
	var said struct{ Code string }
	if resp.Body != nil {
		text, err := web.ReadAll(ctx, resp.Body, 16<<10)
		if err != nil || xml.Unmarshal(text, &said) != nil || !errorCode.MatchString(said.Code) {
			said.Code = "" // the status has to do
		}
	}
	status := resp.Status
	switch {
	case status == http.StatusNotFound && said.Code != "NoSuchBucket", status == http.StatusPreconditionFailed,
		status == http.StatusRequestedRangeNotSatisfiable, status >= http.StatusInternalServerError:
	case said.Code == "KeyTooLongError", said.Code == "InvalidURI", strings.HasSuffix(said.Code, "InvalidObjectName"):
		status = http.StatusNotFound
	default:
		// Without the right to list, a missing object is AccessDenied too. A viewer's request for one must not
		// count as a failure of the bucket, and neither must a name that the server does not take.
		if status != http.StatusBadRequest && said.Code != "AccessDenied" {
			status = http.StatusBadGateway
		}
		if ok, before := b.quiet.AllowOf("refused", said.Code, time.Second); ok {
			b.log.Warn("the bucket refuses requests: check the route's s3 keys, and that its credentials may get and list objects",
				"status", resp.Status, "reason", said.Code, "suppressed", before)
		}
	}
	return web.Text(status, fmt.Sprintln(http.StatusText(status)))
}
