package main

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

const configIntroduction = `# Config reference

This page lists every config key. It is generated from the commented files in ` + "`deploy`" + `, which you can copy as a starting point.

A dotted name stands for nested YAML: ` + "`store.dir` is written as `store: {dir: /var/lib/weir/origin}`" + `. In a name, ` + "`[]`" + ` stands for each item of a list, and ` + "`*`" + ` for ` + "`defaults`" + ` or a channel's name. File names are relative to the config file. Run ` + "`weir check FILE`" + ` before you load a config.

SIGHUP or ` + "`POST /-/reload`" + ` applies the keys that have "yes" under reload, and reads the files that they name again. The other keys need a restart, and a reload lists those that you have changed.

A size is a number with ` + "`B`, `KiB`, `MiB`, `GiB` or `TiB`, or in powers of ten with `kB`, `MB`, `GB` or `TB`, as in `512MiB` or `1.5GiB`. `1,5GiB` and `1.500GB` are refused, since the mark could separate thousands. A bit rate is a number with `kbit/s`, `Mbit/s` or `Gbit/s`, as in `2.5Mbit/s`, for which `2.5Mbps` and `2.5M` stand too. A duration has the units `ms`, `s`, `m`, `h` and `d`, as in `500ms`, `1h30m`, `7d` or `0.5d`" + `. A day is always 24 hours. Commands' flags take the same durations.
`

// A page is a Markdown page that is being written.
type page struct {
	strings.Builder
	lacking []string // what has no explanation in the source
}

func (p *page) printf(format string, args ...any) { fmt.Fprintf(p, format, args...) }

// configPage returns docs/reference/config.md. roots are the keys of configFiles.
func configPage(roots []key) *page {
	p := new(page)
	p.WriteString(configIntroduction)
	for i, f := range configFiles {
		p.printf("\n## weir %s\n\n%s The source is [%s](../../%[3]s).\n", f.command, f.about, f.path)
		p.keys(f, "", roots[i].keys)
	}
	return p
}

const keysHead = "\n| key | type | default | reload | meaning |\n|---|---|---|---|---|\n"

// keys writes the plain keys as one table, and after that a section for each key that has others below it.
func (p *page) keys(f configFile, prefix string, keys []key) {
	var plain, sections []key
	for _, k := range keys {
		if k.Type == "object" && !k.isInline() {
			sections = append(sections, k)
		} else {
			plain = append(plain, k)
		}
	}
	if len(plain) > 0 {
		p.WriteString(keysHead)
	}
	for _, k := range plain {
		p.keyRows(f, prefix+k.Name, k, "")
	}
	for _, k := range sections {
		name := strings.Replace(prefix+k.Name+brackets(k), "channels.defaults", "channels.*", 1)
		p.printf("\n### %s: `%s`\n", f.command, name)
		if k.comment != "" {
			p.printf("\n%s\n", markdown(k.explanation()))
		}
		for i := range k.keys {
			k.keys[i].Live = k.keys[i].Live || k.Live
		}
		p.keys(f, name+".", k.keys)
	}
}

// keyRows writes a key, and those of its inline value. parent is the key whose comment explains k, if that is another.
func (p *page) keyRows(f configFile, name string, k key, parent string) {
	meaning, usual := markdown(k.explanation()), ""
	switch {
	case k.value == nil || k.comment == "" && parent == "":
		p.lacking = append(p.lacking, f.path+": "+name)
	case k.Required:
		usual = "required"
	case !k.example:
		usual = flow(k.value)
	}
	if parent != "" {
		meaning = "See `" + parent + "`."
	} else if k.example {
		meaning += " Example: " + flow(k.value)
	}
	reload := map[bool]string{true: "yes", false: "no"}[k.Live]
	p.printf("| `%s` | %s | %s | %s | %s |\n", name, typeOf(k), usual, reload, meaning)
	for _, inner := range k.keys {
		inner.Live = inner.Live || k.Live
		p.keyRows(f, name+brackets(k)+"."+inner.Name, inner, cmp.Or(parent, name))
	}
}

// isInline reports whether the file has the key's value on one line, where the keys in it have no comments.
func (k key) isInline() bool { return k.value != nil && k.value.Style&yaml.FlowStyle != 0 }

func brackets(k key) string {
	if k.List {
		return "[]"
	}
	return ""
}

var kindNames = map[string]string{
	"viewers": "address or `none`", "listen": "address", "hostport": "host and port", "seed": "host and port", "peer": "host and port",
	"port": "port, address or `none`", "url": "URL", "keyserver": "URL", "public": "URL", "site": "URL", "pathprefix": "path", "directory": "URL", "database": "URL", "weborigin": "URL",
	"host": "host", "routehost": "host", "dnsname": "host", "edgehost": "host", "hostpattern": "host", "originhost": "host or `upstream`", "file": "file", "dir": "directory",
	"prefix": "address range", "path": "path", "routepath": "path", "date": "date", "input": "input", "output": "URL", "ladder": "rendition",
	"fault": "`auto`, `off` or a duration", "hedge": "`auto`, `off` or a duration", "guide": "file or URL",
	"height": "height", "cap": "channel and height",
}

func typeOf(k key) string {
	text := k.Type
	switch {
	case k.Enum != nil:
		text = choice(k.Enum)
	case k.Type == "string":
		text = cmp.Or(kindNames[k.Kind], "text")
	case k.Min != "" && k.Max != "":
		text += " from " + k.Min + " to " + k.Max
	}
	if k.List {
		return "list of " + text
	}
	return text
}

// choice returns words as code, as in `a`, `b` or `c`.
func choice(words []string) string {
	last := len(words) - 1
	quoted := "`" + words[last] + "`"
	if last > 0 {
		quoted = "`" + strings.Join(words[:last], "`, `") + "` or " + quoted
	}
	return strings.ReplaceAll(quoted, "``", "empty")
}

// flow returns a value as code on one line.
func flow(n *yaml.Node) string {
	var text func(n *yaml.Node) string
	text = func(n *yaml.Node) string {
		var items []string
		for i, item := range n.Content {
			if n.Kind == yaml.MappingNode && i%2 == 1 {
				items[len(items)-1] += ": " + text(item)
			} else {
				items = append(items, text(item))
			}
		}
		switch {
		case n.Kind == yaml.MappingNode:
			return "{" + strings.Join(items, ", ") + "}"
		case n.Kind == yaml.SequenceNode:
			return "[" + strings.Join(items, ", ") + "]"
		case n.Style&yaml.DoubleQuotedStyle != 0:
			return fmt.Sprintf("%q", n.Value)
		}
		return n.Value
	}
	return "`" + strings.ReplaceAll(text(n), "|", `\|`) + "`"
}

var (
	markup      = regexp.MustCompile(`[*<|\[]|\b_`)
	manualsPage = regexp.MustCompile(`docs/([a-z/-]+\.md)`)
	exampleURL  = regexp.MustCompile(`https?://`)
)

// markdown returns plain text so that it fits into a table's cell. Pages of the manual become links, and examples of
// URLs do not.
func markdown(text string) string {
	text = manualsPage.ReplaceAllString(markup.ReplaceAllString(text, `\$0`), "[$1](../$1)")
	text = exampleURL.ReplaceAllStringFunc(text, func(s string) string { return strings.Replace(s, ":", `\:`, 1) })
	return strings.ReplaceAll(text, "\n", "<br>")
}
