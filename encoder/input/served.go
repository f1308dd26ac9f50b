package input

import (
	"context"
	"net/http"
	"slices"
)

// Served returns a single media file that FFmpeg requests from h, by ranges. FFmpeg can open nothing else.
func Served(h http.Handler) Input {
	source := []string{"-protocol_whitelist", "http,tcp", "-format_whitelist", singleFiles, "-i", "http://" + entryHost + "/file"}
	return Input{Kind: File, source: source, served: h}
}

// openServed opens what [Served] has returned.
func (o *Opening) openServed(ctx context.Context, in *Input, options []string, source string) ([]string, error) {
	return append(options, "-i", source), o.serveProxy(ctx, in.served)
}

// Opened returns FFmpeg's arguments up to the input, which has these further options. The caller adds the outputs.
func (in *Input) Opened(options ...string) []string {
	return slices.Concat(quietly(), in.reach(), options, in.source)
}
