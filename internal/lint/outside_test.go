package lint

import (
	"go/ast"
	"go/types"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const outsidePackage = module + "/internal/transport/outside"

// dialers are the names by which code can send to an address without package dns, which asks package outside.
var dialers = strings.Fields(`net.Dial net.DialTimeout net.DialTCP net.DialUDP net.Dialer net.ListenUDP net.ListenPacket
	tls.Dial tls.DialWithDialer tls.Dialer http.DefaultClient http.DefaultTransport http.Get http.Head http.Post http.PostForm
	srt.Dial quic.Dial quic.DialAddr smtp.Dial smtp.SendMail pgx.Connect pgx.ConnectConfig pgxpool.New pgxpool.NewWithConfig
	memberlist.NewNetTransport certmagic.NewACMEIssuer`)

// staysInside has the files that use such a name, and reach nothing outside by it.
var staysInside = map[string]string{
	"encoder/input/ipv6.go":                         "it passes a listener's packets on to FFmpeg",
	"internal/transport/hostaddr/cards.go":          "it asks the system for a route, and sends nothing",
	"internal/transport/hostaddr/roundtrip.go":      "its caller has the dialer",
	"node/internal/assembly/fleetnode/fleetnode.go": "it asks the system for a route, and sends nothing",
	"node/system/listen/sockets.go":                 "it listens",
	"node/system/localauth/localauth.go":            "commands call their node by it",
	"node/system/localauth/notice.go":               "commands call their node by it",
	"node/system/localauth/restart.go":              "commands call their node by it",
	"node/control/membership/ports.go":              "it tries whether a port is free",
}

// trialCopies complains of code in a node that could connect to something although the node is a trial copy. It cannot see
// whether a package that imports outside asks before each use.
func trialCopies(t *tree) (out []string) {
	asks := map[string]bool{}
	for _, f := range t.gos {
		asks[f.dir] = asks[f.dir] || !f.test && slices.ContainsFunc(f.syntax.Imports, func(imp *ast.ImportSpec) bool {
			return imp.Path.Value == strconv.Quote(outsidePackage)
		})
	}
	for _, f := range t.gos {
		if f.test || within(f.dir, "cmd") || within(f.dir, "bench") || strings.HasSuffix(f.dir, "test") || staysInside[f.path] != "" {
			continue
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if name := types.ExprString(n); slices.Contains(dialers, name) && (!asks[f.dir] || within(f.dir, "node/internal/assembly")) { // an assembly has many parts
					out = append(out, t.at(n.Pos(), "%s would connect in a trial copy: dial by package dns, or ask package outside first", name))
				}
			case *ast.CompositeLit:
				name := types.ExprString(n.Type)
				if needed := map[string]string{"http.Transport": "DialContext", "http.Client": "Transport"}[name]; needed != "" && !hasField(n, needed) {
					out = append(out, t.at(n.Pos(), "an %s without %s would connect in a trial copy: dial by package dns", name, needed))
				}
			}
			return true
		})
	}
	return out
}

func hasField(lit *ast.CompositeLit, name string) bool {
	return slices.ContainsFunc(lit.Elts, func(e ast.Expr) bool {
		field, ok := e.(*ast.KeyValueExpr)
		return ok && types.ExprString(field.Key) == name
	})
}

// A backup that is restored for a trial must not push to production's partners, or write to its bucket.
func TestWhateverDialsAsksWhetherItIsATrialCopy(t *testing.T) { holds(t, trialCopies) }

func TestTheRuleOfTrialCopiesCanFail(t *testing.T) {
	f := func(want, body string) {
		t.Helper()
		complains(t, trialCopies, want, "cache/x.go", "package cache\n"+body)
	}
	f("net.Dial would connect", `func f() { net.Dial("tcp", "a:1") }`)
	f("without DialContext", "var t = &http.Transport{Proxy: nil}")
	f("without Transport", "var c = http.Client{}")
	content(t, trialCopies, "cache/x.go", "package cache\nimport \""+outsidePackage+"\"\nvar d = net.Dialer{Control: outside.Control}")
}
