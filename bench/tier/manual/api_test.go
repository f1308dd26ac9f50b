package manual

import (
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"testing"
)

// A script that is written from the API's page works: the examples run, and the sample answers have the shape of the real
// ones. The tests of node call every operation.
func TestTheAPIIsAsItsPageSays(t *testing.T) {
	On(t, "docs/reference/api.md", func(m *Machine) {
		m.Sh("weir token keygen --out k1; SECRET=5d41402abc4b2a76b9719d91; echo \"shop $SECRET path=/live/\" > clients.keys")
		m.Origin("store: {dir: /var/lib/weir/origin, keep_free: 16MiB}", "channels: {defaults: {dvr: 1h}}",
			`admin: {listen: ":9180", token_file: admin.token, hosts: [origin1]}`)
		m.Channel("news")
		m.Edges(2, "tokens: {keys: [{id: k1, alg: ES256, file: k1.pub.pem}]}", "hooks: {sessions: true}",
			"issue: {key: {id: k1, alg: ES256, file: k1.pem}, clients_file: clients.keys}",
			`admin: {listen: ":9190", token_file: admin.token, hosts: [edge1, edge2], origins: ["http://origin1:9180"], origin_token_file: admin.token}`)
		m.Sh("install -D /etc/weir/admin.token /var/lib/weir/keys/admin.token")
		m.Run(m.Block("sh", "API="))

		// example runs a block, and compares its output with the sample below it.
		example := func(hint string) string {
			m.Helper()
			b := m.Block("sh", hint)
			answer := m.Run(b)
			m.Like(m.Page.Blocks[slices.Index(m.Page.Blocks, b)+1], answer)
			return answer
		}
		example("channels/news\n")
		example("channels/nowhere")
		m.Contains(example("sport/encoder"), `"field": "linger"`)
		example("$API/publishers")
		m.Contains(m.Run(m.Block("sh", "catalog/channels")), `"title": "News 24"`)
		m.Get("http://127.0.0.1:9190/api/v1/openapi.json", `"openapi": "3.1.0"`)

		m.Run(m.Block("sh", "trial/encoder"))
		m.Get("http://127.0.0.1:9180/api/v1/channels/trial", "\"encoder\": {\n    \"state\": \"on_air\"", `"name": "240p"`)
		example("channels/trial\n")
		m.Sh("api -f -X POST $API/channels/trial/stop")

		m.Run(m.Block("sh", "break-7"))
		m.Get("http://127.0.0.1:8080/live/news/180p/index.m3u8", `ID="break-7"`, "PLANNED-DURATION=90", ",DURATION=88.5", "X-PRICE=1.5")
		example("$API/vod")
		m.Get("http://127.0.0.1:8080/vod/bulletin/180p/index.m3u8", "#EXT-X-ENDLIST")

		m.Sh("API=http://127.0.0.1:9190/api/v1")
		m.Contains(example("$API/cluster"), `"edge2"`)
		example("$API/purge")
		m.Contains(example("$API/revocations"), `"done": true`)
		var signed struct{ Token string }
		m.Must(json.Unmarshal([]byte(example("$API/tokens")), &signed))
		watchOnce(m, "http://127.0.0.1:8090/t/"+signed.Token+"/live/news/180p/index.m3u8")
		m.Get("http://127.0.0.1:9190/api/v1/viewers", `"reporting": 1`)
		example("$API/viewers")
	})
}

// With the page's address and token, weir serve takes the changes of both an origin and an edge.
func TestTheAPIsExamplesReachWeirServe(t *testing.T) {
	On(t, "docs/reference/api.md", func(m *Machine) {
		m.Serve()
		m.Run(m.Block("sh", "API="))
		m.Contains(m.Run(m.Block("sh", "$API/publishers")), `"secret"`)
		m.Contains(m.Run(m.Block("sh", "$API/revocations")), `"done": true`)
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
