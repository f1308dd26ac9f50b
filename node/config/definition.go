package config

import (
	"cmp"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"weir/encoder/input"
)

// maxRenditions is how many renditions an origin publishes of one channel.
const maxRenditions = 64

// playoutKeys returns the keys of a channel that belong to its schedule.
var playoutKeys = sync.OnceValue(func() []string { return keysOf(reflect.TypeFor[Playout]()) })

// ReadChannel reads a channel that the API defines, in the form of the config file, of which JSON is a part. What it
// does not say is as in defaults. It allows only network inputs: local files, devices and FFmpeg options require write
// access to the config file. store is that of the channel's origin; nil: it is not known. The error is [Problems].
func ReadChannel(text []byte, defaults Channel, store *Store) (_ Channel, warnings Problems, _ error) {
	s, c := newSource(""), defaults
	s.root, c.Input = reflect.TypeFor[Channel](), nil
	decode(text, &c, s)
	if len(s.bad) == 0 {
		s.definition(&c, cmp.Or(store, &Store{Dir: "any", Memory: math.MaxInt64, S3: S3{Bucket: "any"}}))
	}
	if !s.given("dvr") {
		c.DVR = c.DVRForEvent(c.DVR)
	}
	for _, all := range []Problems{s.bad, s.warn} {
		for i := range all {
			all[i].Line, all[i].Key = 0, strings.TrimPrefix(all[i].Key, ".")
		}
	}
	return c, slices.DeleteFunc(s.warn, func(p Problem) bool { return !s.given(p.Key) }), s.err()
}

// definition checks a channel that the API defines.
func (s *source) definition(c *Channel, store *Store) {
	if !s.given("input") {
		s.badf("input", "a channel needs one, or [] if an encoder pushes it by HTTP")
	}
	for i, text := range c.Input {
		if in, _ := input.Check(text); !in.Remote { // decoding has checked it
			key := "input"
			if len(c.Input) > 1 {
				key = item(key, i)
			}
			s.badf(key, "files, devices and options of FFmpeg can be named in the config file alone; if this is a URL, begin it with http://")
		}
	}
	for _, key := range playoutKeys() {
		if s.given(key) {
			s.badf(key, "belongs to a schedule, which is no part of a channel's settings in the API")
		}
	}
	if len(c.Renditions) > maxRenditions {
		s.badf("renditions", "allowed are up to %d", maxRenditions)
	}
	if len(s.bad) > 0 { // the next checks would look for a local file
		return
	}
	s.channel("", store, *c)
	s.budget("", *c, store.Memory)
	if newSource("").listing("", &c.Listing) {
		return
	}
	for f := range fields(reflect.TypeFor[Listing]()) { // key by key, so that each problem names its own
		var one Listing
		reflect.ValueOf(&one).Elem().FieldByIndex(f.Index).Set(reflect.ValueOf(c.Listing).FieldByIndex(f.Index))
		s.listing(strings.TrimPrefix(f.Tag.Get("yaml"), "programmes"), &one)
	}
}

// ArePlainInputs reports whether inputs are URLs that weir opens, each as [ReadChannel] would accept and keep it. Such
// inputs have no effect on the other keys of a channel.
func ArePlainInputs(inputs []string) bool {
	for i, text := range inputs {
		if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) { // YAML refuses or changes some of these
			return false
		}
		in, err := input.Check(text)
		if err != nil || !in.Remote || in.Listens || in.Text != text || !strings.Contains(text, "://") || slices.Contains(inputs[:i], text) {
			return false
		}
	}
	return len(inputs) > 0
}

// Settings returns the keys of a channel that [ReadChannel] takes, with their values for JSON. No secret is in them.
func (c Channel) Settings() map[string]any {
	c.Input, c.Outputs = withoutSecrets(c.Input), maskedOutputs(c.Outputs)
	all := plain(reflect.ValueOf(c)).(map[string]any)
	for _, key := range playoutKeys() {
		delete(all, key)
	}
	return all
}

// Normalize rewrites the sizes and bit rates in the settings that c was read from, as records have them.
func (c Channel) Normalize(settings map[string]any) {
	for f := range fields(reflect.TypeFor[Channel]()) {
		key := f.Tag.Get("yaml")
		_, isText := settings[key].(string)
		_, isList := settings[key].([]any)
		if isText && f.Type == sizeType || isList && f.Tag.Get("kind") == "ladder" {
			settings[key] = plain(reflect.ValueOf(c).FieldByIndex(f.Index))
		}
	}
}

// plain returns a value of the config as maps, slices, strings, numbers and booleans.
func plain(v reflect.Value) any {
	switch x := v.Interface().(type) {
	case time.Duration:
		return short(x)
	case Size:
		return x.String()
	case netip.Prefix:
		return x.String()
	}
	switch v.Kind() {
	case reflect.Struct:
		all := map[string]any{}
		for f := range fields(v.Type()) {
			if value := v.FieldByIndex(f.Index); f.Tag.Get("optional") == "" || !same(value, reflect.Zero(f.Type)) {
				all[f.Tag.Get("yaml")] = plain(value)
			}
		}
		return all
	case reflect.Slice:
		all := []any{}
		for i := range v.Len() {
			all = append(all, plain(v.Index(i)))
		}
		return all
	}
	return v.Interface()
}
