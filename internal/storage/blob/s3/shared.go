package s3

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"gopkg.in/ini.v1"

	"weir/internal/format/pemfile"
	"weir/internal/format/textfile"
)

// maxFile bounds the files that this package reads.
const maxFile = 1 << 20

// sharedFiles are the environment and the two files in which the AWS tools look for their settings.
type sharedFiles struct {
	getenv      func(string) string
	credentials string // "": there is none
	config      string
	profile     string
	named       bool // the config names the file or the profile, so keys in the environment do not count
}

func sharedFilesOf(o *Options) sharedFiles {
	getenv := o.Getenv
	f := sharedFiles{getenv: func(name string) string { return strings.TrimSpace(getenv(name)) }, named: o.CredentialsFile+o.Profile != ""}
	inHome := func(name string) string {
		rest, ok := strings.CutPrefix(name, "~/")
		if !ok {
			return name
		}
		if home := f.getenv("HOME"); home != "" {
			return filepath.Join(home, rest)
		}
		return ""
	}
	f.credentials = inHome(cmp.Or(o.CredentialsFile, f.getenv("AWS_SHARED_CREDENTIALS_FILE"), "~/.aws/credentials"))
	f.config = inHome(cmp.Or(f.getenv("AWS_CONFIG_FILE"), "~/.aws/config"))
	f.profile = cmp.Or(o.Profile, f.getenv("AWS_PROFILE"), f.getenv("AWS_DEFAULT_PROFILE"), "default")
	return f
}

// complete fills in the region and the roots where o lacks them, and returns the endpoint.
func (f sharedFiles) complete(o *Options) (*url.URL, error) {
	// A file that cannot be read is reported when its keys are needed, or below.
	settings, errConfig := f.read(f.config)
	more, errCredentials := f.read(f.credentials)
	maps.Copy(settings, more)

	if file := cmp.Or(f.getenv("AWS_CA_BUNDLE"), settings["ca_bundle"]); o.Roots == nil && file != "" {
		text, err := readFile(file)
		if err == nil {
			text, err = pemfile.Text(text)
		}
		o.Roots = x509.NewCertPool()
		if err == nil && !o.Roots.AppendCertsFromPEM(text) {
			err = errors.New("it holds no certificate")
		}
		if err != nil {
			return nil, fmt.Errorf("AWS_CA_BUNDLE or the profile's ca_bundle: %s: %w", file, err)
		}
	}
	for _, given := range [][2]string{
		{"store.s3.endpoint", o.Endpoint},
		{"AWS_ENDPOINT_URL_S3", f.getenv("AWS_ENDPOINT_URL_S3")},
		{"AWS_ENDPOINT_URL", f.getenv("AWS_ENDPOINT_URL")},
		{"endpoint_url of the profile " + f.profile, settings["endpoint_url"]},
	} {
		if given[1] == "" {
			continue
		}
		u, err := ParseEndpoint(given[1])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", given[0], err)
		}
		o.Region = cmp.Or(o.Region, s3utils.GetRegionFromURL(*u), f.getenv("AWS_REGION"), f.getenv("AWS_DEFAULT_REGION"), settings["region"], "us-east-1")
		return u, nil
	}
	return nil, errors.Join(errors.New("store.s3.endpoint: is missing, and AWS_ENDPOINT_URL is not set: name the server, as in https://s3.eu-central-1.amazonaws.com"),
		errConfig, errCredentials)
}

// read returns the settings of the profile in one of the files. They are empty, and never nil, if the file
// or the profile is missing.
func (f sharedFiles) read(file string) (map[string]string, error) {
	settings := map[string]string{}
	text, err := readFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return settings, nil
	}
	if err != nil {
		return settings, err
	}
	text = bytes.ReplaceAll(bytes.ReplaceAll(textfile.UTF8(text), []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	parsed, err := ini.LoadSources(ini.LoadOptions{InsensitiveKeys: true, AllowNestedValues: true, IgnoreContinuation: true, SpaceBeforeInlineComment: true}, text)
	if err != nil { // which quotes the line, and so perhaps a secret
		return settings, fmt.Errorf("%s has a line that is neither [PROFILE] nor NAME = VALUE", file)
	}
	for _, section := range parsed.Sections() {
		name := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(section.Name()), "profile "))
		if strings.Trim(name, `"`) == f.profile {
			maps.Copy(settings, section.KeysHash())
		}
	}
	return settings, nil
}

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if len(text) > maxFile {
		return nil, fmt.Errorf("%s is larger than 1 MiB", name)
	}
	return text, err
}

// keys are credentials, and where they were found.
type keys struct {
	id, secret, token string
	from              string
}

// keys finds the credentials: in the environment, else in the credentials file, else in the config file.
func (f sharedFiles) keys() (keys, error) {
	k := keys{f.getenv("AWS_ACCESS_KEY_ID"), f.getenv("AWS_SECRET_ACCESS_KEY"), f.getenv("AWS_SESSION_TOKEN"), "the environment"}
	if !f.named && k.id+k.secret != "" {
		return k, k.check("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
	}
	var all [2]map[string]string
	for i, file := range []string{f.credentials, f.config} {
		settings, err := f.read(file)
		if err != nil {
			return keys{}, err
		}
		all[i] = settings
		k = keys{settings["aws_access_key_id"], settings["aws_secret_access_key"], settings["aws_session_token"], fmt.Sprintf("the profile [%s] of %s", f.profile, file)}
		if k.id+k.secret != "" {
			return k, k.check("aws_access_key_id", "aws_secret_access_key")
		}
	}
	for _, way := range []string{"role_arn", "credential_process", "sso_session", "sso_start_url", "credential_source"} {
		if all[0][way]+all[1][way] != "" {
			return keys{}, fmt.Errorf("the profile [%s] gets its keys by %s, which weir does not do: have a program write them to store.s3.credentials_file", f.profile, way)
		}
	}
	lack := fmt.Sprintf("%s has no profile [%s] with aws_access_key_id and aws_secret_access_key", f.credentials, f.profile)
	if _, err := os.Stat(f.credentials); err != nil {
		lack = cmp.Or(f.credentials, "~/.aws/credentials") + " does not exist"
	}
	if f.named {
		return keys{}, fmt.Errorf("%s: check store.s3.credentials_file and store.s3.profile", lack)
	}
	return keys{}, fmt.Errorf("AWS_ACCESS_KEY_ID is not set, and %s: name a file in store.s3.credentials_file (weir asks no instance metadata)", lack)
}

func (k keys) check(idName, secretName string) error {
	switch {
	case k.id == "":
		return fmt.Errorf("%s has %s and lacks %s", k.from, secretName, idName)
	case k.secret == "":
		return fmt.Errorf("%s has %s and lacks %s", k.from, idName, secretName)
	case strings.ContainsFunc(k.id+k.token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return fmt.Errorf("%s has a space or a character outside ASCII in %s or the session token", k.from, idName)
	}
	return nil
}
