package manual

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"weir/bench/fixture/s3server"
	"weir/bench/tier"
)

// onStorage runs a test of docs/bucket.md, with the page's credentials file and its server https://s3.example.com.
func onStorage(t *testing.T, test func(m *Machine, server *s3server.Server)) {
	tier.Long(t)
	// The machine could not build the server.
	if err := os.Setenv(s3server.ProgramKey, s3server.Program(t)); err != nil {
		t.Fatal(err)
	}
	On(t, "docs/bucket.md", func(m *Machine) {
		m.Sh(`unset "${!AWS_@}"
			openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3.example.com \
				-addext subjectAltName=DNS:s3.example.com -keyout s3.key -out s3.pem
			export SSL_CERT_FILE=$PWD/s3.pem`)
		m.Save(m.Block("ini", ""), "/etc/weir/s3.credentials")
		m.Sh(fmt.Sprintf("chmod 640 /etc/weir/s3.credentials; grep -q YOUR_ /etc/weir/s3.credentials; cp -p /etc/weir/s3.credentials wrong; "+
			"sed 's|YOUR_ACCESS_KEY|%s|; s|YOUR_SECRET_KEY|%s|' wrong >/etc/weir/s3.credentials", s3server.AccessKey, s3server.SecretKey))
		test(m, s3server.StartWith(m.T, s3server.Options{Address: "10.0.0.1:443", CertFile: "/run/desk/s3.pem", KeyFile: "/run/desk/s3.key"}))
	})
}

// An origin whose bucket is down starts and serves live viewers, says what is wrong, and takes new keys as it runs.
func TestStorage(t *testing.T) {
	onStorage(t, func(m *Machine, server *s3server.Server) {
		config := m.Block("yaml", "credentials_file")
		m.Configure(config)
		said := m.Run(m.Block("sh", "--bucket"))
		m.Contains(said, "s3://media/weir/ at https://s3.example.com: can be listed, written", "/etc/weir/s3.credentials")

		try := func(old, new, environment string, wantCode int, want ...string) {
			m.Helper()
			m.Write("other.yaml", strings.Replace(config.Text, old, new, 1))
			out, code := m.Try(environment + " weir check -q --bucket other.yaml")
			said += out
			if code != wantCode {
				m.Errorf("with %s: exit code %d: %s", new, code, out)
			}
			m.Contains(out, want...)
		}
		const file = "credentials_file: /etc/weir/s3.credentials"
		try("bucket: media", "bucket: absent", "", 1, "store.s3.bucket")
		try("prefix: weir", "region: eu-west-3", "", 1, `"us-east-1"`, "store.s3.region")
		try("prefix: weir", "path_style: false", "", 1, "media.s3.example.com", "store.s3.path_style")
		try("", "", "SSL_CERT_FILE=", 1, "store.s3.ca_file")
		try("prefix: weir", "ca_file: s3.pem", "SSL_CERT_FILE=", 0, "s3://media/ at")
		try("endpoint: https://s3.example.com", "", "", 1, "store.s3.endpoint: is missing")
		try("endpoint: https://s3.example.com", "", "AWS_ENDPOINT_URL=https://s3.example.com", 0, "can be listed")
		try(file, "", "", 1, "no credentials", "store.s3.credentials_file")
		try(file, "", "AWS_ACCESS_KEY_ID="+s3server.AccessKey+" AWS_SECRET_ACCESS_KEY="+s3server.SecretKey, 0, "in the environment")
		try(file, "", "AWS_SHARED_CREDENTIALS_FILE=wrong", 1, "wrong credentials", "[default] of wrong")
		if left := m.Sh("find " + server.Dir + " -type f -name '.weir*'"); left != "" {
			m.Errorf("the checks left %s", left)
		}

		const admin = "http://127.0.0.1:9180"
		server.Kill()
		m.Sh("mv /etc/weir/s3.credentials right; cp -p wrong /etc/weir/s3.credentials")
		origin := m.Serve(config, m.Studio(), "public: true", "origin: {store: {keep_free: 16MiB}}")
		m.Check("serve", config)
		m.Channel("news")
		m.Get("http://127.0.0.1:8090/live/news/180p/index.m3u8", "#EXTINF")
		m.Get(admin+"/metrics", "weir_bucket_up 0")
		statusSays(m, "the bucket media (origin.store.s3) fails", "connection refused")

		server.Restart()
		said += m.Get(admin+"/-/ready", "wrong credentials")
		m.Sh("mv right /etc/weir/s3.credentials")
		said += m.Get(admin+"/metrics", "weir_bucket_up 1")
		m.Run(m.Block("sh", "archive="))
		shown := m.getAs("/var/lib/weir/keys/admin.token", admin+"/debug/config")
		m.Contains(shown, "bucket: media", "archive: 720h")
		said += shown + origin.Log()
		if strings.Contains(said, s3server.SecretKey) || strings.Contains(said, "YOUR_SECRET_KEY") {
			m.Errorf("a secret key is shown:\n%s", said)
		}
	})
}
