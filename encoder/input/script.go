package input

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// FFmpeg before 7.0 takes no option from a file, and no release takes a URL from one. But it reads scripts that name a
// source with its options, and so those carry the secrets.

var (
	// commandOptions are the starts of those that FFmpeg's command or its decoders take, and not the source.
	commandOptions = strings.Fields(`-loglevel -v= -c= -c: -codec -vcodec -acodec -r= -ss= -t= -to= -itsoffset -itsscale -stream_loop -readrate
		-thread -hwaccel -init_hw_device -vaapi_device -filter -vf= -af= -map -bsf -flags -err_detect -skip_frame -discard -dts_ -vsync -async`)
	// probeOptions are needed both for the script and for its source.
	probeOptions = strings.Fields(`-fflags -probesize -analyzeduration -fpsprobesize`)
)

// pipeOf adds a script, and returns the pipe from which FFmpeg reads it.
func (o *Opening) pipeOf(script string) string {
	p := o.process
	p.Scripts = append(p.Scripts, script)
	return fmt.Sprint("pipe:", 2+p.Pipes+len(p.Scripts))
}

// script returns the arguments with which the concat demuxer opens a source. It detects the format by the content.
func (o *Opening) script(options []string, source, protocols string) (args []string) {
	if !strings.Contains(source, ":") {
		source = "file:" + source // or it would be relative to the pipe
	}
	text := "ffconcat version 1.0\nfile " + quote(source) + "\n"
	for _, option := range pairs(options) {
		name := option[0]
		isCommands := slices.ContainsFunc(commandOptions, func(start string) bool { return strings.HasPrefix(name+"=", start) })
		switch {
		case name == "-f", name == "-protocol_whitelist":
		case isCommands, len(option) == 1:
			args = append(args, option...)
		case slices.Contains(probeOptions, name):
			args = append(args, option...)
			fallthrough
		default:
			text += "option " + name[1:] + " " + quote(option[1]) + "\n"
		}
	}
	protocols = "pipe," + cmp.Or(valueOf(options, "-protocol_whitelist"), protocols)
	return append(args, "-f", "concat", "-safe", "0", "-auto_convert", "0", "-protocol_whitelist", protocols, "-i", o.pipeOf(text))
}

// quote returns a word of a concat script.
func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// rawScript returns the arguments with which FFmpeg passes on the bytes of an SRT source. A concat script cannot name a
// format, so a filter reads them as 8-bit audio, at a rate that makes frames of about one datagram.
func (o *Opening) rawScript(options []string, source string) []string {
	settings := "sample_rate=32900:probesize=32"
	for _, name := range []string{"passphrase", "srt_streamid"} {
		if value := valueOf(options, "-"+name); value != "" {
			settings += ":" + name + "=" + escape(value)
		}
	}
	graph := "amovie=" + escape("filename="+escape(source)+":f=u8:format_opts="+escape(settings))
	return append(quietly(), "-f", "lavfi", "-graph_file", o.pipeOf(graph), "-probesize", "32", "-analyzeduration", "1", "-i", "srt")
}

// escape protects a value from one level of the parser of filter graphs.
var escape = strings.NewReplacer(`\`, `\\`, `'`, `\'`, `:`, `\:`, `,`, `\,`, `;`, `\;`, `[`, `\[`, `]`, `\]`, ` `, `\ `).Replace
