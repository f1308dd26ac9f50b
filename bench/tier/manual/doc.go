// Package manual runs the code in weir's pages as it stands there.
//
// It promises that a block which no test runs fails the build. [Audit] notes each block that a passing
// test has run, and compares after the last test. That takes a whole run, or one of the docs tier.
// Otherwise -run compares only the pages of the chosen tests, and prints what is missing without failing.
// Under -short nothing is compared.
//
// # A page's test
//
//	func TestPurge(t *testing.T) {
//		On(t, "docs/purge.md", func(m *Machine) {
//			m.Cluster() // an origin, two edges and the live channel "news"
//			out := m.Run(m.Block("sh", "weir purge url"))
//			m.Contains(out, "edge2")
//			m.Like(m.Block("json", `"scope"`), m.Get("http://127.0.0.1:9190/api/v1/purge/1"))
//			m.RunAll() // the other sh blocks, in order
//		})
//	}
//
// [On] runs the test once more in namespaces of its own, in parallel with the other pages. So the test's
// Go code is on that machine too: it may listen on port 443, write /etc/weir/edge.yaml or start Chromium.
// The machine has no way out, forgets all that is written, and ends all its processes with the test.
// weir and sudo are on its PATH, and the working directory is empty.
//
// The machine is 10.0.0.1 on eth0. Each name of the page below .example or example.com leads there, as do
// origin, origin1 and edge1. The names edge2, edge3 and origin2, with or without a domain, lead to 10.0.0.2,
// .3 and .4: [Machine.Host] starts those, with ports of their own and the same files.
//
// # Blocks of weir.yaml
//
// Most yaml blocks are parts of the config of weir serve. The tests' own file weiryaml_test.go joins them:
//
//	m.Serve(block, "public: true")        starts weir serve with the parts as /etc/weir/weir.yaml
//	m.Serve(block, m.Studio())            also admits the publisher of [Machine.Channel]
//	m.Configure(block, other)             only writes that file, as before a reload
//	m.Check("serve", m.Merged(a, b))      has weir check them
//	m.Edge(m.Section("edge", block))      gives one section to a separate node
//
// # What counts as run
//
//	sh            [Shell.Run], [Machine.RunAll]
//	yaml          Serve, [Shell.Origin], [Shell.Edge] start it; [Machine.Check] has weir check it
//	json          [Machine.Like] compares it with a real answer
//	any           [Machine.Save] writes it to a file, and a program reads that file
//	any           [Use] hands it to a test that runs it in another way
//	text          is output or a drawing, and needs no test; [Machine.Contains] can compare it
//
// A block that cannot run has <!-- not run: REASON --> on the line before it. Its syntax is checked.
//
// # Blocks that another package runs
//
// That package lists them in a file manual.txt beside its tests, a line for each: the page, then optionally
// a language, then optionally a hint as for [Page.Block].
//
//	docs/install.md
//	docs/reference/access.md html By cookie
//
// Its TestMain calls os.Exit(manual.Audit(m.Run)), and its tests take the blocks by [Use] or [UseAll].
// Those tests name the docs tier, by tier.In(t, tier.Docs), unless that tier runs the whole package.
// The list is a debt, not a proof: that package fails unless it runs all that it lists.
// A module of its own (bench/tier/kubernetes) cannot import this package: its tests walk the whole page themselves.
package manual
