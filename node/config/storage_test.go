package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheBucketIsChecked(t *testing.T) {
	f := func(keys string, valid bool, want string) {
		t.Helper()
		_, warn, err := LoadOrigin(filepath.Join(write(t, "origin.yaml", "store: {s3: {"+keys+"}}\n"), "origin.yaml"))
		if said := fmt.Sprint(err, warn); (err == nil) != valid || !strings.Contains(said, want) || strings.Contains(said, "hush") {
			t.Errorf("%s: %s, want %q", keys, said, want)
		}
	}
	f("bucket: media, endpoint: 'https://s3.example.com/', region: auto, prefix: /tv/europe/, path_style: true, timeout: 5s", true, "")
	f("bucket: media, credentials_file: absent", true, "store.s3.credentials_file")
	f("endpoint: 'https://s3.example.com'", false, "bucket is missing")
	f("bucket: 's3://id:hush@media/tv'", false, "without s3://")
	f("bucket: media, endpoint: s3.example.com", false, "not a URL with http or https")
	f("bucket: media, endpoint: 'https://id:hush@s3.example.com'", false, "must not hold keys")
	f("bucket: media, endpoint: 'https://s3.example.com/media?hush'", false, "belongs in store.s3.bucket")
	f("bucket: media, endpoint: 'http://s3.example.com', ca_file: origin.yaml", false, "has no TLS")
	f("bucket: media, prefix: ../tv", false, "store.s3.prefix")
	f("bucket: media, timeout: 10ms", false, "store.s3.timeout")
	f("bucket: media, secret_key: hush", false, "secret_key")
}
