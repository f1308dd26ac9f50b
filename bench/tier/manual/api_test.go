package manual

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A script that is written from the API's page works: the examples run, the sample answers have the shape of the real
// ones, and the page names each route that the nodes have and each field that they answer with.
func TestTheAPIIsAsItsPageSays(t *testing.T) {
	On(t, "docs/api.md", func(m *Machine) {
		m.Sh("weir token keygen --out k1; SECRET=5d41402abc4b2a76b9719d91; echo \"shop $SECRET path=/live/\" > clients.keys")
		m.Origin("store: {dir: /var/lib/weir/origin, keep_free: 16MiB}", "channels: {defaults: {dvr: 1h}}",
			`admin: {listen: ":9180", token_file: admin.token, hosts: [origin1]}`)
		m.Channel("news")
		m.Edges(2, "tokens: {keys: [{id: k1, alg: ES256, file: k1.pub.pem}]}", "hooks: {sessions: true}",
			"issue: {key: {id: k1, alg: ES256, file: k1.pem}, clients_file: clients.keys}",
			`admin: {listen: ":9190", token_file: admin.token, hosts: [edge1, edge2], origins: ["http://origin1:9180"], origin_token_file: admin.token}`)
		m.Run(m.Block("sh", "ORIGIN="))

		// example runs a block, and compares its output with the sample below it.
		example := func(hint string) string {
			m.Helper()
			b := m.Block("sh", hint)
			answer := m.Run(b)
			m.Like(m.Page.Blocks[slices.Index(m.Page.Blocks, b)+1], answer)
			apiFieldsAreNamed(m, b.String(), answer)
			return answer
		}
		example("channels/news\n")
		example("channels/nowhere")

		m.Run(m.Block("sh", "trial/encoder"))
		m.Get("http://127.0.0.1:9180/api/v1/channels/trial", "\"encoder\": {\n    \"state\": \"on_air\"", `"name": "240p"`)
		example("channels/trial\n")
		m.Sh("api -f -X POST $ORIGIN/channels/trial/stop")

		m.Run(m.Block("sh", "break-7"))
		m.Get("http://127.0.0.1:8080/live/news/180p/index.m3u8", `ID="break-7"`, "PLANNED-DURATION=90", ",DURATION=88.5", "X-PRICE=1.5")
		example("$ORIGIN/vod")
		m.Get("http://127.0.0.1:8080/vod/bulletin/180p/index.m3u8", "#EXT-X-ENDLIST")

		m.Contains(example("$EDGE/cluster"), `"edge2"`)
		var purge struct{ ID string }
		m.Must(json.Unmarshal([]byte(example("$EDGE/purge")), &purge))
		m.Contains(example("$EDGE/revocations"), `"done": true`)
		var signed struct{ Token string }
		m.Must(json.Unmarshal([]byte(example("$EDGE/tokens")), &signed))
		watchOnce(m, "http://127.0.0.1:8090/t/"+signed.Token+"/live/news/180p/index.m3u8")
		m.Get("http://127.0.0.1:9190/api/v1/viewers", `"reporting": 1`)
		example("$EDGE/viewers")

		apiRoutesAnswer(m, purge.ID)
	})
}

// watchOnce fetches a playlist and its last segment, as a player that reports by CMCD.
func watchOnce(m *Machine, playlist string) {
	m.Helper()
	listed := regexp.MustCompile(`(?m)^[^#\n].*$`).FindAllString(m.Get(playlist, "#EXTINF"), -1)
	base, err := url.Parse(playlist)
	m.Must(err)
	segment, err := base.Parse(listed[len(listed)-1])
	m.Must(err)
	segment.RawQuery = "CMCD=" + url.QueryEscape(`br=(300;v),ec=("decode"),ltc=6500,msd=800,ot=v,sid="s1",sta=p,v=2`)
	m.Get(segment.String())
}

// apiRoutesAnswer calls each route of the page, and looks for each route that a node lists in the page.
func apiRoutesAnswer(m *Machine, purge string) {
	m.Helper()
	var routes []string
	for _, found := range regexp.MustCompile("`((?:GET|POST|PUT|DELETE) /[^`]*)`").FindAllStringSubmatch(m.Page.Prose, -1) {
		routes = append(routes, found[1])
	}
	for _, node := range []string{"$ORIGIN", "$EDGE"} {
		for _, path := range regexp.MustCompile(`/api/v1(/[a-z/{}]+)`).FindAllStringSubmatch(m.Sh("api "+node+"/"), -1) {
			if !slices.ContainsFunc(routes, func(r string) bool { return strings.HasPrefix(r+"?", "GET "+path[1]+"?") }) {
				m.Errorf("the page lacks GET %s", path[1])
			}
		}
	}

	called := apiJobRoutesAnswer(m)
	// A fleet needs PostgreSQL, so TestPublishersPushToAnyOrigin in bench/tier/trial calls its routes.
	routes = slices.DeleteFunc(routes, func(r string) bool { return called[r] || strings.Contains(r, " /fleet") })

	bodies := map[string]string{
		"PUT /channels/{channel}/encoder":     `{"input": ["test"], "on_air": false}`,
		"POST /channels/{channel}/dateranges": `{"id": "break-7"}`,
		"POST /channels/{channel}/switch":     `{"auto": true}`,
		"POST /import":                        `{"entries": [{"title": "Radio", "input": "http://radio.example/1"}], "dry_run": true}`,
		"POST /vod":                           `{"asset": "other", "channel": "news"}`,
		"POST /publishers":                    `{"name": "camera", "channels": ["cam*"]}`,
		"POST /purge":                         `{"everything": true}`,
		"POST /revocations":                   `{"subject": "bob", "lift": true}`,
		"POST /tokens":                        `{"path": ["/live/"]}`,
	}
	// Reading comes first and deleting last, the channel after its encoder.
	order := func(r string) int {
		return slices.IndexFunc([]string{"GET", "PUT", "POST", "DELETE /channels/{channel}/", "DELETE"}, func(p string) bool { return strings.HasPrefix(r, p) })
	}
	slices.SortStableFunc(routes, func(a, b string) int { return order(a) - order(b) })
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		command, node, channel := "api", "$EDGE", "trial"
		switch {
		case strings.HasPrefix(path, "/channels"), strings.HasPrefix(path, "/vod"), path == "/import":
			node = "$ORIGIN"
		case strings.HasPrefix(path, "/publishers"):
			node, path = "$ORIGIN", strings.Replace(path, "{name}", "camera", 1)
		case strings.HasPrefix(path, "/catalog"), path == "/recordings":
			node, path = "$ORIGIN", strings.NewReplacer("channels/{name}", "channels/news", "films/{name}", "films/bulletin").Replace(path)
		case strings.HasPrefix(path, "/.well-known"):
			node = "http://127.0.0.1:9190"
		case path == "/tokens":
			command = `curl -sS -H "Authorization: Bearer $SECRET"`
		}
		if strings.HasSuffix(path, "/dateranges") || strings.HasSuffix(path, "/switch") {
			channel = "news"
		}
		path = strings.NewReplacer("{channel}", channel, "{asset}", "bulletin", "vod/{name}", "vod/bulletin", "{member}", "edge2", "{id}", purge,
			"URL", "/live/news/index.m3u8", "from=DAY", "from=$(date -u -d -1day +%F)", "to=DAY", "to=$(date -u +%F)").Replace(path)
		if body := bodies[route]; body != "" {
			command += " -d '" + body + "'"
		}
		out := m.Sh(fmt.Sprintf(`%s -w '%%{http_code}' -X %s "%s%s"`, command, method, node, path))
		answer, code := out[:len(out)-3], out[len(out)-3:]
		if status, _ := strconv.Atoi(code); status != http.StatusOK && status != http.StatusCreated {
			m.Errorf("%s: %s %s", route, code, answer)
		} else if !strings.HasPrefix(path, "/.well-known") { // RFC 7517 has its fields
			apiFieldsAreNamed(m, route, answer)
		}
	}
}

// apiJobRoutesAnswer calls the routes of films' jobs, which depend on each other, and those of the store. It returns them.
func apiJobRoutesAnswer(m *Machine) map[string]bool {
	m.Helper()
	called := map[string]bool{}
	call := func(route, query, args, want string) string {
		m.Helper()
		method, path, _ := strings.Cut(strings.NewReplacer("{film}", "film", "{id}", "0").Replace(route), " ")
		out := m.Sh(fmt.Sprintf(`api -w '%%{http_code}' %s -X %s "$ORIGIN%s%s"`, args, method, path, query))
		answer, code := out[:len(out)-3], out[len(out)-3:]
		if called[route] = true; !strings.HasPrefix(code, want) {
			m.Errorf("%s: %s %s", route, code, answer)
		}
		apiFieldsAreNamed(m, route, answer)
		return answer
	}
	m.Sh("printf half > half")
	var job struct{ ID string }
	m.Must(json.Unmarshal([]byte(call("POST /jobs", "", `-d '{"film": "film", "size": 8, "fingerprint": "1"}'`, "20")), &job))
	m.Contains(call("PUT /jobs/{film}/source", "?offset=0&id="+job.ID, "-T half", "20"), `"received": 4`)
	call("GET /jobs", "", "", "200")
	call("GET /jobs/{film}", "", "", "200")
	call("DELETE /jobs/{film}", "", "", "200")
	m.Contains(call("POST /jobs/{film}/retry", "", "", "409"), "job_state") // nothing is kept of a cancelled job
	call("PUT /vod/{film}", "", "-T half", "202")
	m.Contains(call("POST /store/adopt", "", "", "200"), `"adopted": false`)
	call("GET /store/conflicts", "", "", "200")
	m.Contains(call("POST /store/conflicts/{id}/restore", "", "", "404"), "no_such_conflict")
	m.Contains(call("DELETE /store/conflicts/{id}", "", "", "404"), "no_such_conflict")
	return called
}

// apiNames reports whether the page has a name in a sample or as code.
func apiNames(page Page, name string) bool {
	return strings.Contains(page.Text, `"`+name+`":`) || strings.Contains(page.Prose, "`"+name+"`") || strings.Contains(page.Prose, "[]."+name+"`")
}

func apiFieldsAreNamed(m *Machine, request, answer string) {
	m.Helper()
	var walk func(at string, v any)
	walk = func(at string, v any) {
		switch v := v.(type) {
		case []any:
			for _, element := range v {
				walk(at+"[]", element)
			}
		case map[string]any:
			if slices.Contains([]string{".renditions", ".countries", ".x", ".status"}, filepath.Ext(at)) {
				return // the keys are data, or those of /-/ready
			}
			for name, value := range v {
				if !apiNames(m.Page, name) {
					m.Errorf("%s: the page does not name the field %s.%s", request, at, name)
				}
				walk(at+"."+name, value)
			}
		}
	}
	var v any
	m.Must(json.Unmarshal([]byte(answer), &v))
	walk("", v)
}

// Fields and reasons that appear only when something is wrong are in the page too.
func TestTheAPIsPageNamesEachFieldAndReasonOfTheSource(t *testing.T) {
	page, root := Read(t, "docs/api.md"), os.DirFS(Root())
	f := func(dir string, pattern *regexp.Regexp) {
		t.Helper()
		n := 0
		err := fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(root, name)
			for _, found := range pattern.FindAllStringSubmatch(string(text), -1) {
				if n++; !apiNames(page, found[1]) {
					t.Errorf("%s has %s, and %s does not", name, found[1], page.Name)
				}
			}
			return err
		})
		if err != nil || n == 0 {
			t.Fatalf("%s: %d matches of %s: %v", dir, n, pattern, err)
		}
	}
	f("internal/api", regexp.MustCompile(`json:"(\w+)`))
	for _, dir := range []string{"cmd/weir", "internal/api", "origin/jobs", "edge"} {
		f(dir, regexp.MustCompile(`Errorf\(http\.Status\w+, "(\w+)"`))
	}
	f("origin/internal/daterange", regexp.MustCompile(`Reason\w+ += "(\w+)"`))
}
