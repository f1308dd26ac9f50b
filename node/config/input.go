package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/encoder/input"
	"weir/encoder/ladder"
)

// words decodes a list whose items are words: a single one needs no brackets, and a pair is the word that it
// looks like.
func (s *source) words(n *yaml.Node, v reflect.Value, key string, tag reflect.StructTag) {
	items := []*yaml.Node{n}
	switch {
	case n.Kind == yaml.SequenceNode:
		items = n.Content
	case n.Kind == yaml.MappingNode && tag.Get("kind") == "ladder": // 720p: 3Mbit/s, one a line
		items = nil
		for i := 0; i < len(n.Content); i += 2 {
			items = append(items, &yaml.Node{Kind: yaml.MappingNode, Line: n.Content[i].Line, Content: n.Content[i : i+2]})
		}
	}
	out, wrong := make([]string, 0, len(items)), len(s.bad)
	for i, x := range items {
		at := key
		if n.Kind == yaml.SequenceNode {
			at = item(key, i)
			s.lines[at] = x.Line
		}
		if x.Kind == yaml.AliasNode {
			x = x.Alias
		}
		if x.Kind == yaml.MappingNode && tag.Get("kind") == "input" && (len(x.Content) != 2 || slices.Contains(inputKeys, x.Content[0].Value)) {
			text, ok := s.inputMapping(x, at)
			if !ok {
				continue
			}
			x = &yaml.Node{Kind: yaml.ScalarNode, Line: x.Line, Tag: "!!str", Value: text}
		}
		if x.Kind == yaml.MappingNode && len(x.Content) == 2 && x.Content[1].Kind == yaml.ScalarNode {
			x = &yaml.Node{Kind: yaml.ScalarNode, Line: x.Line, Tag: "!!str", Value: x.Content[0].Value + ":" + x.Content[1].Value}
		}
		if tag.Get("kind") == "ladder" && n.Kind == yaml.ScalarNode {
			list, err := ladder.Expand(x.Value)
			if err != nil {
				s.badAt(x.Line, at, "%v", err)
				continue
			}
			out = append(out, list...)
			continue
		}
		var word string
		s.scalar(x, reflect.ValueOf(&word).Elem(), at, tag)
		out = append(out, word)
	}
	if len(s.bad) == wrong { // else what is left would be found wrong too
		v.Set(reflect.ValueOf(out))
	}
}

// inputKeys are the keys of an input that is written as a mapping.
var inputKeys = []string{"url", input.UserAgent, "headers", input.VerifyTLS, input.RTSPTransport}

// inputMapping returns the text of an input that is written as a mapping.
func (s *source) inputMapping(n *yaml.Node, key string) (text string, ok bool) {
	wrong := len(s.bad)
	var options []input.Option
	for _, p := range s.pairs(n, key) {
		switch name := p.name.Value; {
		case name == "transport":
			s.badAt(p.name.Line, join(key, name), "unknown key, did you mean %s?", input.RTSPTransport)
		case !slices.Contains(inputKeys, name): // it may be the rest of a URL with a comma, so only a plain word is shown
			if !renditionName.MatchString(name) {
				name = ""
			}
			s.badAt(p.name.Line, strings.TrimSuffix(join(key, name), "."), "unknown key. Allowed here: %s. Within {}, quote a value that has a comma", strings.Join(inputKeys, ", "))
		case name == "headers" && p.value.Kind != yaml.MappingNode:
			s.badAt(p.name.Line, join(key, name), "must be a mapping of headers, as in {Referer: https://example.com/}")
		case name == "headers":
			for _, h := range s.pairs(p.value, join(key, name)) {
				options = append(options, input.Option{Name: h.name.Value, Value: s.plain(h.value, join(key, name))})
			}
		case name == "url":
			text = strings.TrimSpace(s.plain(p.value, join(key, name)))
		default:
			options = append(options, input.Option{Name: name, Value: s.plain(p.value, join(key, name))})
		}
	}
	switch in, err := input.Parse(text); {
	case len(s.bad) > wrong:
	case text == "":
		s.badAt(n.Line, key, "url is missing: an input with options is {url: URL, user_agent: NAME}")
	case len(options) > 0 && err == nil && in.URL() == "":
		s.badAt(n.Line, key, "options are for inputs that are URLs, and this one is of the kind %s", in.Kind)
	}
	return input.Join(text, options...), len(s.bad) == wrong
}

type pair struct{ name, value *yaml.Node }

// pairs returns the entries of a mapping, whose keys must differ.
func (s *source) pairs(n *yaml.Node, key string) (all []pair) {
	first := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		p := pair{n.Content[i], n.Content[i+1]}
		if p.value.Kind == yaml.AliasNode {
			p.value = p.value.Alias
		}
		if line, twice := first[strings.ToLower(p.name.Value)]; twice {
			s.badAt(p.name.Line, key, "a key is given twice, first on line %d: delete one", line)
		}
		first[strings.ToLower(p.name.Value)] = p.name.Line
		all = append(all, p)
	}
	return all
}

// plain returns a single value. It may be a secret, so no problem shows it.
func (s *source) plain(n *yaml.Node, key string) string {
	if n.Kind != yaml.ScalarNode || n.ShortTag() == "!!null" || n.ShortTag() == "!!binary" {
		s.badAt(n.Line, key, "needs a single value: within {}, quote one that has a comma")
	}
	return n.Value
}

func checkInput(s string) (string, error) {
	in, err := input.Check(s)
	return in.Text, err
}

// traitsOf is [input.Check], whose results for the file are kept for the loads that settings cause.
func (s *source) traitsOf(text string) (input.Traits, error) {
	if s.from == nil {
		return input.Check(text)
	}
	return readOnce(s.from.read, text, input.Check)
}

// input returns an input as it is to be kept. A single word that is no file is a mistake: a file with a longer name
// may still come.
func (s *source) input(text string) (string, error) {
	in, _ := s.traitsOf(text)
	full := text
	if in.FileName != "" {
		full = inputIn(s.dir, text)
	}
	if in.Kind != input.File || strings.ContainsAny(text, `./\:`) {
		return full, nil
	}
	if _, err := os.Stat(full); err == nil {
		return full, nil
	}
	err := errorf("%q is no file that is there, and no other input: allowed is %s", text, input.Forms)
	if near := nearest(text, []string{string(input.Test), string(input.Publish), string(input.Slate)}); near != "" {
		err = errorf("%w; did you mean %s?", err, near)
	}
	if strings.Contains(text, ",") {
		err = errorf("%w; several stand in brackets, as in [publish, slate]", err)
	}
	return "", err
}

// withoutSecrets returns inputs as they may be shown. Those without a secret still mean the same.
func withoutSecrets(inputs []string) []string {
	out := slices.Clone(inputs)
	for i, text := range inputs {
		if in, err := input.Parse(text); err != nil || len(in.Secrets()) > 0 {
			out[i] = in.Editable()
		}
	}
	return out
}

// inputIn returns an input with the file that it names, if it names one, relative to a directory.
func inputIn(dir, text string) string {
	in, err := input.Check(text)
	if name := in.FileName; err == nil && name != "" && !filepath.IsAbs(name) {
		return strings.TrimSuffix(text, name) + filepath.Join(dir, name)
	}
	return text
}

// inputs checks the inputs of a channel. own reports whether the channel sets a key itself.
func (s *source) inputs(key string, ch *Channel, own func(...string) bool) {
	for i, text := range ch.Input {
		in, err := s.traitsOf(text)
		if err != nil || !own("input") {
			continue // reported already, during decoding or for the defaults
		}
		at := key + ".input"
		if len(ch.Input) > 1 {
			at = item(at, i)
		}
		if in.Kind == input.Slate && i < len(ch.Input)-1 {
			s.badf(at, "the slate is for when no input is left: it stands last")
		}
		for _, advice := range in.Advice {
			s.warnf(at, "%s", advice)
		}
		if in.VerifiesByDefault && s.file != "" {
			s.warnf(at, "the input fails unless this machine trusts its certificate: try it with weir check --inputs, "+
				"and write it as {url: URL, verify_tls: true}, or with false to accept any certificate")
		}
		if problem := fileProblem(&in); problem != "" {
			s.warnf(at, "%s", problem)
		}
		if j := slices.Index(ch.Input, text); j < i {
			s.badf(at, "is given twice, first as input[%d]", j)
		}
	}
}

// fileProblem says why the file of an input cannot be read; "": it is there, or the input has none.
func fileProblem(in *input.Traits) string {
	name, shown := in.FileName, in.ShownFileName
	if name == "" {
		return ""
	}
	_, err := os.Stat(name)
	switch {
	case err == nil:
		return ""
	case !errors.Is(err, fs.ErrNotExist):
		return shown + ": " + errors.Unwrap(err).Error() // without the whole name
	case shown != name:
		return "there is no file " + shown + ": the input has no video until it is there; if it is a URL, begin it with http://"
	}
	return "there is no file " + shown + ": the input has no video until it is there"
}
