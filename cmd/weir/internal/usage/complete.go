package usage

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

//go:embed weir.bash weir.zsh weir.fish
var scripts embed.FS

// Script returns the completion script for bash, zsh or fish. At each Tab it runs `weir __complete WORD...`,
// which prints what [Complete] returns. So a script that was saved once stays right after an upgrade.
func Script(shell string) ([]byte, error) { return scripts.ReadFile("weir." + shell) }

// A Kind says where a shell finds the candidates for a word.
type Kind string

// The kinds of completion.
const (
	Words Kind = "words" // in the completion itself
	Files Kind = "files"
	Dirs  Kind = "dirs"
)

// A Completion is what may stand at the cursor.
type Completion struct {
	Kind       Kind
	Candidates []Candidate
}

// A Candidate is a whole word, and what it means.
type Candidate struct{ Word, Help string }

// String returns c as the scripts read it: the kind, then a line for each candidate, with a tab before its help.
func (c Completion) String() string {
	var b strings.Builder
	fmt.Fprintln(&b, c.Kind)
	for _, w := range c.Candidates {
		fmt.Fprintf(&b, "%s\t%s\n", w.Word, w.Help)
	}
	return b.String()
}

// Complete returns what the last of words may become. They are the words after the program's name, up to the
// cursor; the last one is empty after a space.
//
// A value is completed from its enum, or from its placeholder: FILE and PROGRAM are files, DIR is a directory.
// A value that the config checks, and not kong, lists its words in the tag complete:"a,b".
func Complete(app *kong.Application, words []string) Completion {
	if len(words) == 0 {
		words = []string{""}
	}
	at, word := cursor{node: app.Node}, words[len(words)-1]
	for i, w := range words[:len(words)-1] {
		if i > 0 || w != "help" { // help CMD is CMD --help
			at.advance(w)
		}
	}
	c := at.offer(word)
	c.Candidates = slices.DeleteFunc(c.Candidates, func(c Candidate) bool { return !strings.HasPrefix(c.Word, word) })
	return c
}

// A cursor is what the words before it have settled.
type cursor struct {
	node      *kong.Node
	awaiting  *kong.Flag // its value comes next
	arguments int        // how many the command has got
	noFlags   bool       // after --
}

func (at *cursor) advance(word string) {
	switch {
	case at.awaiting != nil:
		at.awaiting = nil
	case word == "--" && !at.noFlags:
		at.noFlags = true
	case strings.HasPrefix(word, "-") && word != "-" && !at.noFlags:
		if f := at.flag(word); f != nil && takesValue(f) {
			at.awaiting = f
		}
	default:
		below := commands(at.node)
		if i := slices.IndexFunc(below, func(c *kong.Node) bool { return c.Name == word }); i >= 0 && at.arguments == 0 {
			at.node = below[i]
		} else {
			at.arguments++
		}
	}
}

func (at *cursor) flag(word string) *kong.Flag {
	for _, f := range flags(at.node) {
		if word == "--"+f.Name || f.Short != 0 && word == "-"+string(f.Short) {
			return f
		}
	}
	return nil
}

func (at *cursor) offer(word string) Completion {
	c := Completion{Kind: Words}
	name, _, joined := strings.Cut(word, "=")
	arguments := at.node.Positional
	switch {
	case at.awaiting != nil:
		return values(at.awaiting.Value, "")
	case joined && !at.noFlags && at.flag(name) != nil:
		return values(at.flag(name).Value, name+"=")
	case strings.HasPrefix(word, "-") && !at.noFlags, word == "" && len(arguments)+len(at.node.Children) == 0:
		for _, f := range flags(at.node) {
			c.Candidates = append(c.Candidates, Candidate{"--" + f.Name, f.Help})
		}
	case at.arguments < len(arguments):
		return values(arguments[at.arguments], "")
	case len(arguments) > 0 && arguments[len(arguments)-1].IsCumulative():
		return values(arguments[len(arguments)-1], "")
	case at.arguments == 0:
		for _, n := range commands(at.node) {
			c.Candidates = append(c.Candidates, Candidate{n.Name, n.Help})
		}
	}
	return c
}

// values returns what v may be, each after prefix.
func values(v *kong.Value, prefix string) Completion {
	var words []string
	switch holder := v.Tag.PlaceHolder; {
	case v.Enum != "":
		words = v.EnumSlice()
	case holder == "FILE" || holder == "PROGRAM":
		return Completion{Kind: Files}
	case holder == "DIR":
		return Completion{Kind: Dirs}
	case v.Tag.Has("complete"):
		words = strings.Split(v.Tag.Get("complete"), ",")
	}
	c := Completion{Kind: Words}
	for _, w := range words {
		c.Candidates = append(c.Candidates, Candidate{Word: prefix + w})
	}
	return c
}
