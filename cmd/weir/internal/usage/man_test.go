package usage

import (
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

type awkward struct {
	Odd    string `help:".so /etc/passwd is \\fBnot\\fR 'a' \"request\" ~ é"`
	Secret bool   `hidden:""`
}

func (awkward) Help() string {
	return "Some text.\n\n.sh too\n\nExamples:\n  .bp\n  'br `x` ^ --y"
}

// No help text is taken for a request of roff, and what a reader copies from a page is what a shell needs.
func TestTextsAreEscaped(t *testing.T) {
	var cli struct {
		Run  awkward  `cmd:"" help:"Run it."`
		Self struct{} `cmd:"" hidden:""`
	}
	pages := Manual{Version: `1"2`}.Pages(kong.Must(&cli, kong.Name("x")).Model)
	if len(pages) != 2 || pages[0].Name != "x.1" || pages[1].Name != "x-run.1" {
		t.Fatal(pages)
	}
	for _, want := range []string{
		`"x 1\(dq2"`,
		"\n" + `\&.so /etc/passwd is \(rsfBnot\(rsfR \(aqa\(aq \(dqrequest\(dq \(ti \[u00E9]` + "\n",
		"\n.PP\n" + `\&.sh too` + "\n",
		".SH EXAMPLES\n.RS 2\n.nf\n" + `\&.bp` + "\n" + `\(aqbr \(gax\(ga \(ha \-\-y` + "\n.fi\n",
	} {
		if !strings.Contains(pages[1].Text, want) {
			t.Errorf("no %q in\n%s", want, pages[1].Text)
		}
	}
	if all := pages[0].Text + pages[1].Text; strings.Contains(all, "secret") || strings.Contains(all, "self") {
		t.Errorf("something hidden is shown:\n%s", all)
	}
}
