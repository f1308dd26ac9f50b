package config

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/storage/blob"
	"weir/internal/storage/blob/s3"
	"weir/origin/jobs"
)

// S3 is the bucket for videos and the archive of channels. What it leaves out comes from the environment and
// the shared files of the AWS tools, which package s3 reads: no key of the bucket is ever in a config.
type S3 struct {
	Bucket          string        `yaml:"bucket" kind:"text"`
	Endpoint        string        `yaml:"endpoint" kind:"text"`
	Region          string        `yaml:"region" kind:"name"`
	Prefix          string        `yaml:"prefix" kind:"text"`
	PathStyle       string        `yaml:"path_style" enum:"auto,true,false"`
	CAFile          string        `yaml:"ca_file" kind:"file"`
	CredentialsFile string        `yaml:"credentials_file" kind:"file"`
	Profile         string        `yaml:"profile" kind:"text"`
	Timeout         time.Duration `yaml:"timeout" min:"1s" max:"10m"`

	Roots Authorities `yaml:"-" file:"ca_file"`
}

// On reports whether there is a bucket.
func (c *S3) On() bool { return c.Bucket != "" }

func (c *Origin) readStorage(s *source) {
	b := &c.Store.S3
	if b.CAFile != "" {
		if text, ok := s.readPEM("store.s3.ca_file", b.CAFile, false); ok {
			b.Roots = s.roots("store.s3.ca_file", b.CAFile, text)
		}
	}
	if b.CredentialsFile != "" {
		// Only warnings: the file is read again while the origin runs, and live channels do not need it.
		trial := newSource(s.file)
		trial.lines = s.lines
		trial.readBytes("store.s3.credentials_file", b.CredentialsFile, true)
		s.warn = slices.Concat(s.warn, trial.bad, trial.warn)
	}
}

var bucketName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]$`)

// maxPrefix leaves room for the longest key in the 1,024 bytes that S3 allows.
const maxPrefix = 255

func (c *Origin) checkStorage(s *source) {
	b := &c.Store.S3
	if !b.On() {
		if b.Endpoint+b.Region+b.Prefix+b.CAFile+b.CredentialsFile+b.Profile != "" && !s.given("store.s3.bucket") {
			s.badf("store.s3", "bucket is missing: name the bucket, or delete this section")
		}
		return
	}
	if !bucketName.MatchString(b.Bucket) { // not echoed: it may be a URL with keys
		s.badf("store.s3.bucket", "is not the name of a bucket: allowed are 3 to 63 letters, digits, dots and -, without s3:// and without a path, which belongs in store.s3.prefix")
	}
	if b.Endpoint != "" {
		if u, err := s3.ParseEndpoint(b.Endpoint); err != nil {
			s.badf("store.s3.endpoint", "%v", err)
		} else if u.Scheme == "http" && b.CAFile != "" {
			s.badf("store.s3.ca_file", "contradicts store.s3.endpoint, which has no TLS: begin that with https://, or delete this key")
		}
	}
	if p := strings.Trim(b.Prefix, "/"); p != "" && (blob.CheckKey(p) != nil || len(p) > maxPrefix) {
		s.badf("store.s3.prefix", "%q is not allowed: a prefix is a path of up to %d bytes, as in weir or tv/europe", b.Prefix, maxPrefix)
	}
}

// NewBucket returns the bucket that an origin with this config uses. It sends no request. log and reg may be nil.
func (c *S3) NewBucket(log *slog.Logger, reg prometheus.Registerer) (*s3.Bucket, error) {
	return s3.New(s3.Options{
		Endpoint:        c.Endpoint,
		Bucket:          c.Bucket,
		Region:          c.Region,
		Prefix:          c.Prefix,
		PathStyle:       map[string]*bool{"true": new(true), "false": new(false)}[c.PathStyle],
		Roots:           c.Roots.Pool(),
		Profile:         c.Profile,
		CredentialsFile: c.CredentialsFile,
		Timeout:         c.Timeout,
		Swept:           []string{"films/", "archive/", jobs.SourcesPrefix},
		Log:             log,
		Registerer:      reg,
	})
}
