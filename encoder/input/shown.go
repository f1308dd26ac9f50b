package input

import (
	"slices"
	"strings"

	"weir/internal/redact"
)

// String returns what is known to be harmless of the input, for logs, errors and the status.
func (in *Input) String() string {
	switch in.Kind {
	case Args:
		return "args: " + strings.Join(in.Mask(in.source), " ")
	case File, Loop, Slate, Device:
		return in.Text
	}
	if in.shown != "" {
		return in.shown
	}
	return show(in.Text)
}

// show returns what is known to be harmless of a URL and of the options behind it, or of another text.
func show(text string) string { return harmless(hide(text)) }

// harmless is show for a text whose passwords are hidden already: only this package can tell where a malformed one ends.
func harmless(text string) string {
	if scheme, _, ok := strings.Cut(text, "://"); !ok || strings.ContainsAny(scheme, " :=") {
		return redact.Text(text)
	}
	end, options := optionParts(text)
	shown := redact.URL(strings.TrimSpace(text[:end]))
	for _, o := range options {
		name, value, _ := strings.Cut(text[o.from-1:o.to], "=") // with the | or & before it
		if plain := unescape(value); strings.Contains(plain, "://") {
			value = redact.URL(plain)
		}
		shown += name + "=" + value
	}
	return shown
}

// Mask returns what is known to be harmless of arguments of FFmpeg.
func (in *Input) Mask(args []string) []string {
	out := in.hideSecrets(args)
	for i, arg := range out {
		out[i] = harmless(arg)
	}
	return out
}

// Unshown returns the parts of the input that [Input.String] hides, and that FFmpeg or a server may repeat.
func (in *Input) Unshown() []string { return slices.Concat(in.secrets, in.hiddenNames()) }

func (in *Input) hiddenNames() (names []string) {
	for _, arg := range in.source {
		if !strings.Contains(arg, "://") {
			continue
		}
		for _, name := range redact.HiddenNames(arg) {
			names = append(names, name, unescape(name))
		}
	}
	return names
}
