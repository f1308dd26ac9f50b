package s3

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"time"

	"github.com/minio/minio-go/v7"

	"weir/internal/storage/blob"
)

var (
	errNoRanges = errors.New("the server does not answer with the range that was asked for: check store.s3.endpoint, and proxies on the way")
	errUnsorted = errors.New("the server does not list objects in the order of their keys, which weir needs")
)

// maxSkew is how far clocks may differ before S3 refuses a signature.
const maxSkew = 15 * time.Minute

// isRetryable reports whether a request that failed is worth sending again at once. One that stalled is not:
// its caller has waited long enough.
func isRetryable(err error) bool {
	if answer, ok := errors.AsType[minio.ErrorResponse](err); ok {
		switch answer.Code {
		case "RequestTimeout", "BadDigest", "XAmzContentSHA256Mismatch":
			return true
		}
		// versitygw reports a conflict if a delete removes the directory of an object that it is storing.
		return answer.StatusCode == http.StatusConflict || isOverload(err)
	}
	_, network := errors.AsType[*url.Error](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return network && !untrusted && !errors.Is(err, errStalled) && !errors.Is(err, errNotS3) && !errors.Is(err, http.ErrSchemeMismatch)
}

// isOverload reports whether the server has responded that it cannot take a request now.
func isOverload(err error) bool {
	answer, _ := errors.AsType[minio.ErrorResponse](err)
	return answer.Code == "InternalError" || answer.Code == "SlowDown" || answer.StatusCode == http.StatusTooManyRequests ||
		answer.StatusCode >= http.StatusInternalServerError && answer.StatusCode != http.StatusNotImplemented && answer.StatusCode != http.StatusInsufficientStorage
}

// explain turns the error of a request into one that says what to do.
func (b *Bucket) explain(op op, err error) error {
	if answer, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return b.explainAnswer(op, answer)
	}
	request, sent := errors.AsType[*url.Error](err)
	if sent {
		err = request.Err
	}
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
	_, otherName := errors.AsType[x509.HostnameError](err)
	_, invalid := errors.AsType[*tls.CertificateVerificationError](err)
	_, lookup := errors.AsType[*net.DNSError](err)
	_, malformed := errors.AsType[*xml.SyntaxError](err)
	switch {
	case errors.Is(err, errNotS3), malformed:
		return fmt.Errorf("%s answers, and not as an S3 server does: check store.s3.endpoint and its port", b.endpoint)
	case errors.Is(err, errStalled):
		return fmt.Errorf("%s has made no progress for %v (store.s3.timeout)", b.endpoint, b.transport.timeout)
	case untrusted:
		return fmt.Errorf("the certificate of %s is signed by an unknown authority: name that authority's certificate in store.s3.ca_file", b.endpoint)
	case otherName, lookup:
		return fmt.Errorf("%w: check store.s3.endpoint and store.s3.path_style", err)
	case invalid:
		return fmt.Errorf("%w: check the certificate of %s, and this machine's clock", err, b.endpoint)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%s speaks plain HTTP: begin store.s3.endpoint with http://", b.endpoint)
	case sent:
		return fmt.Errorf("%s (store.s3.endpoint) cannot be reached: %w", b.endpoint, err)
	}
	return err
}

// expectedRegion finds the right region in the message of a server that has no field for it.
var expectedRegion = regexp.MustCompile(`expecting (?:region )?['"‘]([\w-]{1,64})`)

func (b *Bucket) explainAnswer(op op, a minio.ErrorResponse) error {
	keys := b.keys.current().keys
	said := fmt.Sprintf("%d %.64s", a.StatusCode, keys.hide(a.Code))
	region := a.Region
	if m := expectedRegion.FindStringSubmatch(a.Message); m != nil {
		region = m[1]
	}
	ahead := time.Duration(b.transport.ahead.Load())
	switch {
	case a.Code == "RequestTimeTooSkewed", a.StatusCode == http.StatusForbidden && ahead.Abs() > maxSkew:
		how := "ahead of"
		if ahead < 0 {
			how = "behind"
		}
		return fmt.Errorf("this machine's clock is %v %s that of %s, which refuses requests for it (%s): set both clocks by NTP", ahead.Abs().Round(time.Second), how, b.endpoint, said)
	case region != "" && region != b.region && a.StatusCode < http.StatusNotFound:
		return fmt.Errorf("the bucket is in the region %.64q, not %q (%s): set store.s3.region", region, b.region, said)
	case a.XMLName.Local == "" && a.StatusCode < http.StatusInternalServerError:
		// minio-go makes up a code for such an answer. A proxy's 404 must not pass for a missing object.
		return fmt.Errorf("%s answers %d, and not as an S3 server does: check store.s3.endpoint and its scheme", b.endpoint, a.StatusCode)
	case a.XMLName.Local == "":
		return fmt.Errorf("%s (store.s3.endpoint) answers %d", b.endpoint, a.StatusCode)
	}
	switch a.Code {
	case minio.NoSuchKey:
		return blob.ErrNotFound
	case minio.NoSuchBucket:
		return fmt.Errorf("%s has no bucket %q: create it, or correct store.s3.bucket", b.endpoint, b.name)
	case "InvalidAccessKeyId", "XAdminUserNotFound": // the second is versitygw's
		return fmt.Errorf("wrong credentials: %s does not know the access key in %s (%s)", b.endpoint, keys.from, said)
	case "SignatureDoesNotMatch":
		return fmt.Errorf("wrong credentials: the secret key in %s does not belong to its access key (%s)", keys.from, said)
	case "ExpiredToken", "InvalidToken", "TokenRefreshRequired":
		return fmt.Errorf("wrong credentials: the session token in %s is expired or invalid (%s)", keys.from, said)
	case minio.AccessDenied:
		return fmt.Errorf("no permission (%s): allow %s on this bucket for the access key in %s", said, op.permission(), keys.from)
	case "PermanentRedirect", "TemporaryRedirect":
		return fmt.Errorf("the bucket is at another server (%s): correct store.s3.endpoint and store.s3.region", said)
	case "BadDigest", "XAmzContentSHA256Mismatch":
		return fmt.Errorf("the bytes were damaged on their way to %s, %d times (%s)", b.endpoint, tries, said)
	}
	if a.StatusCode == http.StatusInsufficientStorage || a.Code == "QuotaExceeded" || a.Code == "XMinioAdminBucketQuotaExceeded" {
		return fmt.Errorf("%w in the bucket (%s): raise its quota, or keep less", blob.ErrNoSpace, said)
	}
	return fmt.Errorf("%s answers %s: %.200q", b.endpoint, said, keys.hide(a.Message))
}
