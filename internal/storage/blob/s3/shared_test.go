package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"
)

// The tests in this file open no connection: all requests end in record.

const nowhere = "https://s3.example.invalid"

var signature = regexp.MustCompile(`Credential=([^/]+)/\d+/([^/]+)/`)

// record answers all requests of b, and notes of each: host and path, access key, region, session token.
func record(b *Bucket) *[]string {
	var seen []string
	b.transport.next = roundTripFunc(func(r *http.Request) (*http.Response, error) {
		signed := append(signature.FindStringSubmatch(r.Header.Get("Authorization")), "", "", "")
		seen = append(seen, strings.TrimSpace(fmt.Sprint(r.URL.Host+r.URL.Path, " ", signed[1], " ", signed[2], " ", r.Header.Get("X-Amz-Security-Token"))))
		if r.Method == http.MethodDelete {
			return respond(204, ""), nil
		}
		if r.URL.Query().Has("uploads") {
			return respond(200, "<ListMultipartUploadsResult/>"), nil
		}
		return respond(200, "<ListBucketResult/>"), nil
	})
	return &seen
}

func profile(name, id string) string {
	return fmt.Sprintf("[%s]\naws_access_key_id = %s\naws_secret_access_key = secret-of-%[2]s\n", name, id)
}

func TestSettingsAreFoundAsTheAWSToolsFindThem(t *testing.T) {
	home := t.TempDir()
	must(t, errors.Join(os.Mkdir(filepath.Join(home, ".aws"), 0o700),
		os.WriteFile(filepath.Join(home, ".aws/credentials"), []byte(profile("default", "HOME")+profile("tv", "TV")+"aws_session_token = t/v+==\n"), 0o600),
		os.WriteFile(filepath.Join(home, ".aws/config"), []byte("[profile tv]\nregion = tv-1\ns3 =\n  region = no\nendpoint_url = https://tv.invalid\n"+profile("profile old", "OLD")), 0o600)))
	other := write(t, "other", profile("default", "OTHER"))
	f := func(o Options, want string, env ...string) {
		t.Helper()
		o.Getenv = environment(append(env, "HOME", home)...)
		b := open(t, o.Endpoint, o)
		seen := record(b)
		must(t, b.Delete(t.Context(), "a"))
		if !slices.Equal(*seen, []string{want}) {
			t.Errorf("got %q, want %q", *seen, want)
		}
	}
	const at = "s3.example.invalid/media/a "
	usual := Options{Endpoint: nowhere}
	inEnvironment := []string{"AWS_ACCESS_KEY_ID", "ENV\r", "AWS_SECRET_ACCESS_KEY", "secret", "AWS_SESSION_TOKEN", "token"}
	f(usual, at+"HOME us-east-1")
	f(usual, at+"ENV us-east-1 token", inEnvironment...)
	f(usual, at+"ENV tv-1 token", append(inEnvironment, "AWS_PROFILE", "tv")...)
	f(usual, at+"TV tv-1 t/v+==", "AWS_PROFILE", "tv")
	f(usual, at+"OLD us-east-1", "AWS_PROFILE", "old")
	f(usual, at+"OTHER us-east-1", "AWS_SHARED_CREDENTIALS_FILE", other)
	f(usual, at+"HOME env-1", "AWS_REGION", "env-1", "AWS_DEFAULT_REGION", "env-2")
	f(usual, at+"HOME env-2", "AWS_DEFAULT_REGION", "env-2", "AWS_ENDPOINT_URL", "https://env.invalid")
	f(Options{Endpoint: nowhere, CredentialsFile: other, Region: "own-1"}, at+"OTHER own-1", append(inEnvironment, "AWS_REGION", "env-1")...)
	f(Options{Profile: "tv"}, "tv.invalid/media/a TV tv-1 t/v+==", inEnvironment...)
	f(Options{}, "env.invalid:9000/media/a HOME us-east-1", "AWS_ENDPOINT_URL", "http://env.invalid:9000/")
	f(Options{}, "s3.invalid/media/a HOME us-east-1", "AWS_ENDPOINT_URL", "http://env.invalid", "AWS_ENDPOINT_URL_S3", "http://s3.invalid")
	f(Options{Endpoint: "https://s3.eu-central-1.amazonaws.com"}, "media.s3.eu-central-1.amazonaws.com/a HOME eu-central-1", "AWS_REGION", "env-1")
	f(Options{Endpoint: nowhere, PathStyle: new(false), Prefix: "tv"}, "media.s3.example.invalid/tv/a HOME us-east-1")
}

func TestCredentialsFilesAsPeopleSaveThem(t *testing.T) {
	f := func(text string) {
		t.Helper()
		k, err := sharedFilesOf(&Options{CredentialsFile: write(t, "credentials", text), Getenv: environment()}).keys()
		if err != nil || k.id != "ID" || k.secret != "se/c+r#e;t=" {
			t.Errorf("%q: %+v, %v", text, k, err)
		}
	}
	const plain = "[default]\naws_access_key_id = ID\naws_secret_access_key = se/c+r#e;t=\n"
	f(plain)
	f(strings.TrimSpace(plain))
	f("\uFEFF" + strings.ReplaceAll(plain, "\n", "\r\n"))
	f(strings.ReplaceAll(plain, "\n", "\r"))
	f(strings.ReplaceAll(plain, "\n", " \t\n\n  "))
	f("# keys\n; of weir\n[ default ] # tv\nAWS_ACCESS_KEY_ID=ID # new\nAWS_SECRET_ACCESS_KEY=\"se/c+r#e;t=\"\n" + profile("default.old", "OLD"))
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(plain)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	f(string(wide))
}

func TestBadCredentialsFilesAreNamedAndNotQuoted(t *testing.T) {
	f := func(text string, words ...string) {
		t.Helper()
		file := write(t, "credentials", text)
		_, err := sharedFilesOf(&Options{CredentialsFile: file, Getenv: environment()}).keys()
		says(t, err, words...)
		if strings.Contains(fmt.Sprint(err), "hush") {
			t.Errorf("the error has the secret: %v", err)
		}
	}
	f("", "credentials has no profile [default]", "store.s3.profile")
	f(profile("tv", "hush"), "no profile [default]")
	f("aws_access_key_id = ID\naws_secret_access_key = hush\n", "no profile [default]")
	f("[default]\naws_access_key_id = ID\naws_secret_access_key hush\n", "credentials has a line that is neither")
	f("Access key ID,Secret access key\nID,hush\n", "neither [PROFILE] nor NAME = VALUE")
	f("[default]\naws_secret_access_key = hush\n", "lacks aws_access_key_id")
	f("[default]\naws_access_key_id = hush\n", "lacks aws_secret_access_key")
	f(profile("default", "hush\u200b"), "outside ASCII")
	f("[default]\ncredential_process = print hush\n", "credential_process")
	f(strings.Repeat("#", maxFile+1), "larger than")
}

func TestRotatedCredentialsAreReadAgain(t *testing.T) {
	file := write(t, "credentials", "")
	synctest.Test(t, func(t *testing.T) {
		b := open(t, nowhere, Options{CredentialsFile: file, Getenv: environment()})
		seen := record(b)
		says(t, b.Delete(t.Context(), "a"), "no credentials", file)
		f := func(text, wantKey string, wantWarnings int) {
			t.Helper()
			must(t, os.WriteFile(file, []byte(text), 0o600))
			time.Sleep(rereadAfter)
			must(t, b.Delete(t.Context(), "a"))
			if last := (*seen)[len(*seen)-1]; !strings.Contains(last, wantKey) || len(b.Warnings()) != wantWarnings {
				t.Errorf("%s, want %s; warnings %q", last, wantKey, b.Warnings())
			}
		}
		f(profile("default", "FIRST"), "FIRST", 0)
		f("[default]\naws_acc", "FIRST", 1)
		f(profile("default", "SECOND"), "SECOND", 0)
	})
}

// On a cloud's machine the AWS tools would ask its metadata service, and get the machine's role.
func TestOnlyTheEndpointIsEverAsked(t *testing.T) {
	usual := http.DefaultTransport // which minio-go's own sources of credentials may use
	defer func() { http.DefaultTransport = usual }()
	http.DefaultTransport = roundTripFunc(func(r *http.Request) (*http.Response, error) {
		t.Errorf("%s is asked", r.URL)
		return nil, errors.ErrUnsupported
	})
	inCloud := []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://metadata.invalid", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://container.invalid",
		"AWS_WEB_IDENTITY_TOKEN_FILE", write(t, "token", "token"), "AWS_ROLE_ARN", "arn:aws:iam::1:role/tv", "AWS_REGION", "eu-central-1"}
	for pair := range slices.Chunk(inCloud, 2) {
		t.Setenv(pair[0], pair[1])
	}
	_, err := New(Options{Bucket: "media", Getenv: environment(inCloud...)})
	says(t, err, "store.s3.endpoint: is missing")

	f := func(want []string, env ...string) (warnings []string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			b := open(t, nowhere, Options{Swept: []string{"films/"}, Getenv: environment(append(env, inCloud...)...)})
			seen := record(b)
			ctx, cancel := context.WithTimeout(t.Context(), probeIdle+probeFailing/2)
			defer cancel()
			must(t, b.Run(ctx))
			warnings = b.Warnings().Texts()
			if !slices.Equal(*seen, want) {
				t.Errorf("requests: %q, want %q", *seen, want)
			}
		})
		return warnings
	}
	says(t, errors.New(strings.Join(f(nil), "")), "no credentials", "no instance metadata")
	// A probe, a sweep, and the next probe.
	f(slices.Repeat([]string{"s3.example.invalid/media/ ID eu-central-1"}, 3), "AWS_ACCESS_KEY_ID", "ID", "AWS_SECRET_ACCESS_KEY", "secret")
}
