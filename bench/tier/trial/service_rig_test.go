package trial

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A machine is a node that runs weir serve.
type machine struct {
	*node
	state string
}

func newMachine(t *testing.T, state string) *machine {
	t.Helper()
	m := &machine{node: newNode(t, false, ""), state: state}
	m.args = []string{"serve", "--config", m.configure(""), "--state", state, "--rtmp=none", "--rtmps=none", "--srt=none"}
	for flag, url := range map[string]string{"--http": m.view, "--ingest": m.ingest, "--admin": m.admin} {
		m.args = append(m.args, flag, strings.TrimPrefix(url, "http://"))
	}
	return m
}

// configure writes the machine's config with a further line, and returns its path.
func (m *machine) configure(line string) string {
	config := filepath.Join(m.dir, "weir.yaml")
	m.must(os.WriteFile(config, []byte("edge: {drain: {delay: 0s, timeout: 2s}, xtream: {serve: true}}\n"+line+"\n"), 0o600))
	return config
}

func (m *machine) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

// run runs a command of a weir on the machine, and returns its standard output.
func (m *machine) run(weir string, args ...string) string {
	m.Helper()
	cmd := exec.Command(weir, args...)
	cmd.Env = append(os.Environ(), "WEIR_STATE="+m.state, "WEIR_ADMIN=", "WEIR_TOKEN=")
	cmd.Stdin = strings.NewReader(operatorPassword + "\n") // for those that ask
	cmd.Stderr = m
	out, err := cmd.Output()
	if err != nil {
		m.Fatalf("weir %q: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// An apiClient sends requests to one of a machine's JSON APIs. A route is a method and a path below base.
type apiClient struct {
	*machine
	base  string
	token string
}

func (m *machine) asOperator(token string) apiClient { return apiClient{m, m.admin + "/api/v1", token} }

func (m *machine) asViewer(link string) apiClient {
	return apiClient{machine: m, base: m.view + link + "/catalog/viewer/v1"}
}

// send returns the body of the response. A status other than 2xx is an error.
func (c apiClient) send(route, body string) ([]byte, error) {
	method, path, _ := strings.Cut(route, " ")
	req, err := http.NewRequest(method, c.base+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		return nil, fmt.Errorf("%s %s", resp.Status, text)
	}
	return text, err
}

// expect sends a request once, and returns the response, which must include the JSON want.
func (c apiClient) expect(route, body, want string) []byte {
	c.Helper()
	text, err := c.compare(route, body, want)
	c.must(err)
	return text
}

// await is expect for what reaches the machine in the background.
func (c apiClient) await(route, want string) {
	c.Helper()
	var err error
	eventually(func() bool {
		_, err = c.compare(route, "", want)
		return err == nil || c.gone()
	})
	c.must(err)
}

func (c apiClient) compare(route, body, want string) ([]byte, error) {
	var gotValue, wantValue any
	c.must(json.Unmarshal([]byte(want), &wantValue))
	text, err := c.send(route, body)
	err = cmp.Or(err, json.Unmarshal(text, &gotValue))
	if err != nil || !includes(gotValue, wantValue) {
		return nil, fmt.Errorf("%s on %s is %s (%v), want %s",
			route, filepath.Base(c.state), bytes.Join(bytes.Fields(text), []byte(" ")), err, want)
	}
	return text, nil
}

// includes reports whether two JSON values are equal, but for the fields that only got has.
func includes(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		fields, ok := got.(map[string]any)
		for name, value := range want {
			ok = ok && includes(fields[name], value)
		}
		return ok
	case []any:
		items, ok := got.([]any)
		return ok && slices.EqualFunc(items, want, includes)
	}
	return got == want
}
