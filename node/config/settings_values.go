package config

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// Values are settings by their keys, as encoding/json decodes them. Keys that this release does not know are ignored.
type Values map[string]any

// maxSetting bounds a value, in bytes of JSON.
const maxSetting = 32 << 10

// For returns the values that a part of the service needs. The short keys of weir serve concern edges.
func (v Values) For(part api.Parts) Values {
	out := Values{}
	for _, x := range allSettings() {
		if value, ok := v[x.key]; ok && (x.on&part != 0 || x.on == 0 && part&api.OnEdge != 0) {
			out[x.key] = value
		}
	}
	return out
}

// With returns a copy of v with one more value.
func (v Values) With(key string, value any) Values {
	out := Values{}
	maps.Copy(out, v)
	out[key] = value
	return out
}

// tree returns the values as a kind of file would have them; nil: it would have none.
func (v Values) tree(kind string) (top *yaml.Node) {
	for _, x := range allSettings() {
		if value, ok := v[x.key]; ok && x.keyIn(kind) != "" {
			top = overlay(top, atKey(x.keyIn(kind), nodeOfJSON(value)))
		}
	}
	return top
}

func nodeOfJSON(value any) *yaml.Node {
	n := new(yaml.Node)
	switch x := value.(type) {
	case string:
		n.SetString(x)
	case []any:
		n.Kind = yaml.SequenceNode
		for _, item := range x {
			n.Content = append(n.Content, nodeOfJSON(item))
		}
	case map[string]any:
		n.Kind = yaml.MappingNode
		for _, key := range slices.Sorted(maps.Keys(x)) {
			n.Content = append(n.Content, nodeOfJSON(key), nodeOfJSON(x[key]))
		}
	default:
		text, _ := json.Marshal(x) // a number, a boolean or null
		n.Kind, n.Value = yaml.ScalarNode, string(text)
	}
	return n
}

// YAML returns the values as a config file of a kind, with their secrets.
func (v Values) YAML(kind string) ([]byte, error) {
	top := v.tree(kind)
	if top == nil {
		return nil, nil
	}
	if i := valueIndex(top, DomainKey); i >= 0 {
		top.Content[i].LineComment = "in a file, this also moves viewers to port 80 and opens the page to other machines: see ports"
	}
	return encodeTree(top)
}

// ParseSetting returns the value that an operator means, in the form in which it is stored; nil: they have left it blank.
// typed is JSON of the setting's type, or text. An item that is masked as one of former stands for that one.
func ParseSetting(key string, typed, former any) (any, error) {
	x, ok := settingOf(key)
	if !ok {
		return nil, errorf("there is no such setting")
	}
	if text, _ := json.Marshal(typed); len(text) > maxSetting { // it has come as JSON
		return nil, errorf("is longer than %s", Size(maxSetting))
	}
	n, err := typedNode(x.describe(), typed)
	if n == nil {
		return nil, err
	}
	switch key {
	case guideKey:
		err = unmaskGuides(n, former)
	case CDNsKey:
		err = completeCDNs(n, former)
	case AlertsKey, HeartbeatKey:
		unmaskAlerts(n, former)
	}
	if err != nil {
		return nil, err
	}
	s := newSource("")
	v, f := fieldAt(new(Serve), x.keyIn(KindServe))
	s.root = v.Type()
	if !leaf(s.root) {
		s.root = s.root.Elem()
	}
	s.value(inLayer(n, settingsLayer), v, key, f.Tag)
	if hosts, ok := v.Interface().([]SourceHost); ok { // as plain, a missing field would be a wrong one
		(&Origin{Encoder: Encoder{SourceHosts: hosts}}).checkDemand(s)
	}
	if shifts, ok := v.Interface().([]GuideShift); ok {
		(&Catalog{GuideShifts: shifts}).checkShifts(s)
	}
	if encodings, ok := v.Interface().([]GuideEncoding); ok {
		(&Catalog{GuideEncodings: encodings}).checkEncodings(s)
	}
	if all, ok := v.Interface().([]CDNProvider); ok {
		if len(s.bad) > 0 {
			return nil, cdnProblem(s.bad[0], all)
		}
		s.checkCDNEntries(key, all)
	}
	if len(s.bad) > 0 {
		return nil, errorf("%s", s.bad[0].Text)
	}
	return plain(v), nil
}

// typedNode returns a value as a file would have it; nil: it is blank.
func typedNode(k Key, typed any) (*yaml.Node, error) {
	text, isText := typed.(string)
	text = trimPasted(text)
	switch {
	case typed == nil || isText && text == "":
		return nil, nil
	case !isText:
		return trimmed(nodeOfJSON(typed)), nil
	case k.Enum != nil:
		return nodeOfJSON(strings.ToLower(text)), nil
	case k.List && text[0] == '{':
		return parseList("[" + text + "]")
	case k.List && text[0] == '[':
		return parseList(text)
	case k.Kind == "ladder" && strings.ContainsAny(text, ",:"):
		return parseList("[" + text + "]")
	case !k.List || k.Kind == "ladder": // one height stands for a whole ladder
		return nodeOfJSON(text), nil
	}
	if k.Kind == "guide" || k.Kind == "alert" { // a URL and its options may have commas and blanks
		text = nextURL.ReplaceAllString(text, "\n$1")
	} else {
		text = strings.Join(strings.Fields(strings.ReplaceAll(text, ",", " ")), "\n")
	}
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for item := range strings.Lines(text) {
		list.Content = append(list.Content, nodeOfJSON(trimPasted(item)))
	}
	return list, nil
}

var nextURL = regexp.MustCompile(`(?i)[,\s]+((?:http|smtp)s?://)`)

func parseList(text string) (*yaml.Node, error) {
	s := newSource("")
	n := s.parse([]byte(text))
	if len(s.bad) > 0 {
		return nil, errorf(`is not a list: write it as [a, b], and quote URLs, as in ["https://epg.example/?id=1"]`)
	}
	return n, nil
}

func trimmed(n *yaml.Node) *yaml.Node {
	n.Value = trimPasted(n.Value)
	for _, child := range n.Content {
		trimmed(child)
	}
	return n
}

// trimPasted removes the blanks and the invisible characters around a text.
func trimPasted(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
}

// maskedGuides returns a list of EPG sources without their secrets. Those that would then look alike get their number.
func maskedGuides(sources any) []any {
	list, _ := sources.([]any)
	out := make([]any, len(list))
	for i, source := range list {
		text, _ := source.(string)
		shown, _, _ := catalog.ParseGuide(text)
		if slices.Contains(out, any(shown)) {
			shown = item(shown+"#", i+1)
		}
		out[i] = shown
	}
	return out
}

func unmaskGuides(list *yaml.Node, former any) error {
	masked := maskedGuides(former)
	for i, n := range list.Content {
		if j := slices.Index(masked, any(n.Value)); j >= 0 {
			list.Content[i] = nodeOfJSON(former.([]any)[j])
		} else if strings.Contains(n.Value, "***") {
			return errorf("source %d has *** in the place of its secret: give the whole URL", i+1)
		}
	}
	return nil
}
