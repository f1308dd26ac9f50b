package input

import (
	"cmp"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"weir/internal/base/redact"
)

// String returns what is known to be harmless of the input, for logs, errors and the status.
func (in *Input) String() string {
	switch in.Kind {
	case Args:
		return "args: " + strings.Join(in.Mask(in.source), " ")
	case File, Loop, Slate, Device, Test, Publish:
		return cmp.Or(in.shown, in.Text)
	}
	return show(in.Text)
}

// ShownFileName returns what is known to be harmless of [Input.FileName].
func (in *Input) ShownFileName() string {
	name := "file:" + in.FileName()
	return strings.TrimPrefix(cmp.Or(in.masks[name], name), "file:")
}

// maskFile hides the name of the input's file, unless it is known to be one.
func (in *Input) maskFile(name string) {
	shown := showFile(name)
	if shown == name {
		return
	}
	in.shown, in.secrets, in.masks = shown, []string{name}, map[string]string{"file:" + name: "file:" + shown}
	if in.Kind != File {
		in.shown = string(in.Kind) + ":" + shown
	}
}

// showFile returns what is known to be harmless of a file's name, which may be a URL that lacks its scheme. That is the
// part that is on the disk, and one plain name more: that of a missing file or directory, or else of a host.
func showFile(name string) string {
	if _, err := os.Lstat(name); err == nil {
		return name
	}
	shown := ""
	for _, element := range strings.SplitAfter(name, "/") {
		_, err := os.Lstat(shown + element)
		switch {
		case err == nil:
			shown += element
		case strings.ContainsAny(element, `:@?#&=;|\`):
			return shown + hidden
		case shown+element == name:
			return name
		default:
			return shown + element + hidden
		}
	}
	return shown
}

// show returns what is known to be harmless of a URL and of the options behind it.
func show(text string) string {
	if name := scheme.FindString(text); name != "" && !strings.HasPrefix(text, name+"//") {
		return name + hidden
	}
	text = hide(text) // only this package can tell where a malformed password ends
	end, options := optionParts(text)
	shown := redact.URL(strings.TrimSpace(text[:end]))
	for _, o := range options {
		shown += text[o.from-1:o.from] + showOption(text[o.from:o.to]) // with the | or & before it
	}
	return shown
}

// settingValue matches the values of verify_tls and rtsp_transport.
var settingValue = regexp.MustCompile(`(?i)^(true|false|yes|no|on|off|0|1|tcp|udp|(udp_)?multicast|http)$`)

// showOption returns what is known to be harmless of NAME=VALUE. An unknown name may be the rest of the value before it.
func showOption(option string) string {
	name, value, _ := strings.Cut(option, "=")
	plain := canonical(name)
	switch {
	case !knownName.MatchString(plain) || !headerName.MatchString(plain):
		return hidden
	case (plain == VerifyTLS || plain == RTSPTransport) && settingValue.MatchString(value):
		return option
	}
	return name + "=" + redact.URL(unescape(value))
}

var (
	optionName = regexp.MustCompile(`^-[a-z][a-z0-9_:]*$`)
	// bareOptions of FFmpeg take no value.
	bareOptions = strings.Fields(`-re -an -vn -sn -dn -copyts -start_at_zero -accurate_seek -noaccurate_seek -autorotate -noautorotate`)
	// plainOptions of FFmpeg take a format, a size, a time or a switch, which no server receives.
	plainOptions = strings.Fields(`
		-f -c -c:v -c:a -codec -vcodec -acodec -r -s -ar -ac -ss -t -to -itsoffset -loop -stream_loop -readrate -threads -hwaccel
		-framerate -video_size -pix_fmt -pixel_format -input_format -standard -sample_rate -channels -channel_layout -ch_layout
		-format_code -raw_format -video_input -audio_input -draw_bars -fflags -flags -probesize -analyzeduration -fpsprobesize
		-thread_queue_size -use_wallclock_as_timestamps -scan_all_pmts -max_delay -buffer_size -rtbufsize -timeout -rw_timeout
		-reconnect -reconnect_streamed -reconnect_at_eof -reconnect_delay_max -rtsp_transport -rtsp_flags -rtmp_live -tls_verify
		-live_start_index -protocol_whitelist -safe`)
	// localFormats read a device of this machine, or make their own media.
	localFormats = strings.Fields(`lavfi v4l2 video4linux2 alsa pulse jack avfoundation dshow decklink x11grab kmsgrab fbdev`)
	// localSource matches the name of a device, or filters that name no path.
	localSource = regexp.MustCompile(`^(/dev/[\w/.:-]+|([\w =:,.;+()\[\]-]|\d/\d)*)$`)
)

// masksOf returns what is shown in the place of those of an operator's arguments that are not known to be harmless.
func masksOf(words []string) map[string]string {
	masks := map[string]string{}
	option, format := "", "" // whose value comes next; of the next -i
	for _, word := range words {
		of := option
		option = ""
		isKnown := word == "-i" || slices.Contains(plainOptions, word)
		switch {
		case slices.Contains(bareOptions, word):
		case isKnown, of == "" && optionName.MatchString(word):
			option = word
		case of == "-f":
			format = word
		case slices.Contains(plainOptions, of):
		case of == "-i":
			if shown := showSource(format, word); shown != word {
				masks[word] = shown
			}
			format = ""
		default:
			masks[word] = hidden
		}
	}
	return masks
}

// showSource returns what is known to be harmless of what follows -i.
func showSource(format, source string) string {
	switch {
	case slices.Contains(localFormats, format) && localSource.MatchString(source):
		return source
	case strings.Contains(source, "://"):
		return show(source)
	}
	return showFile(source)
}

// Mask returns what is known to be harmless of arguments of FFmpeg, which are the input's and weir's own.
func (in *Input) Mask(args []string) []string {
	out := in.hideSecrets(args)
	for i, arg := range out {
		if mask, ok := in.masks[args[i]]; ok && arg != hidden {
			out[i] = mask
		} else {
			out[i] = showOwn(arg)
		}
	}
	return out
}

// showOwn returns an argument that weir has made, in which only URLs are the operator's.
func showOwn(arg string) string {
	if name, _, ok := strings.Cut(arg, "://"); ok && !strings.ContainsAny(name, " :=") {
		return show(arg)
	}
	return redact.Text(arg)
}

// Unshown returns the parts of the input that [Input.String] hides, and that FFmpeg or a server may repeat.
func (in *Input) Unshown() []string {
	isURL := func(word string) bool { return strings.Contains(in.masks[word], "://") } // which is recognized in any text
	words := slices.DeleteFunc(slices.Sorted(maps.Keys(in.masks)), isURL)
	return slices.Concat(in.Secrets(), in.hiddenNames(), words)
}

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
