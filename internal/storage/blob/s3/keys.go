package s3

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// rereadAfter is how long keys are used before their file is read again.
const rereadAfter = time.Second

var errNoKeys = errors.New("no credentials")

// A keySource gives minio-go the current credentials. minio-go calls Retrieve one at a time.
type keySource struct {
	files sharedFiles
	last  atomic.Pointer[reading]
}

// A reading is the result of looking for the keys.
type reading struct {
	keys // the last that were found: a file that is being replaced must not fail requests
	at   time.Time
	err  error
}

func (s *keySource) current() reading {
	if r := s.last.Load(); r != nil {
		return *r
	}
	return reading{}
}

// IsExpired implements credentials.Provider.
func (s *keySource) IsExpired() bool { return time.Since(s.current().at) >= rereadAfter }

// Retrieve implements credentials.Provider.
func (s *keySource) Retrieve() (credentials.Value, error) {
	k, err := s.files.keys()
	if err != nil {
		k = s.current().keys
		if k.id == "" {
			return credentials.Value{}, fmt.Errorf("%w: %v", errNoKeys, err)
		}
	}
	s.last.Store(&reading{k, time.Now(), err})
	return credentials.Value{AccessKeyID: k.id, SecretAccessKey: k.secret, SessionToken: k.token, SignerType: credentials.SignatureV4}, nil
}

// RetrieveWithCredContext implements credentials.Provider.
func (s *keySource) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return s.Retrieve()
}

// hide takes the keys out of a text: servers quote the request that they refuse.
func (k keys) hide(text string) string {
	for _, secret := range []string{k.token, k.secret, k.id} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "***")
		}
	}
	return text
}
