package config

import (
	"maps"
	"os/exec"
	"slices"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/ladder"
)

// A Need is a component of FFmpeg that a config uses.
type Need struct {
	ffmpeg.Component
	For      string // one use of it, with its key
	Optional bool   // only channels or files that may be added later use it
}

// EncodesVideos reports whether the node encodes the videos that are added.
func (c *Origin) EncodesVideos() bool { return c.Store.Dir != "" && c.VOD.OnOrigin }

// NeedsFFmpeg reports whether the config has channels or folders of videos that FFmpeg has to read.
func (c *Origin) NeedsFFmpeg() bool {
	return c.Encodes() || c.EncodesVideos() && (c.VOD.Watch != "" || c.VOD.Library != "")
}

// UnmetNeeds returns the components that the config uses and an FFmpeg lacks, each once.
func (c *Origin) UnmetNeeds(tools *ffmpeg.Tools) (unmet []Need) {
	add := func(kind ffmpeg.Kind, name, use string, optional bool) {
		n := Need{ffmpeg.Component{Kind: kind, Name: name}, use, optional}
		listed := slices.ContainsFunc(unmet, func(o Need) bool { return o.Component == n.Component })
		if !listed && tools.Lacks(n.Component) {
			unmet = append(unmet, n)
		}
	}
	addChannel := func(key string, ch Channel) {
		l, err := ladder.Parse(ch.Ladder) // loading has refused what does not parse
		if err == nil && !l.Copies() && !l.AudioOnly() {
			add(ffmpeg.Encoder, tools.Encoder(ch.Codec), key+".codec: "+ch.Codec, false)
		}
		for _, text := range ch.Input {
			in, err := input.Parse(text)
			if err == nil && in.Raw() {
				add(ffmpeg.Encoder, "libx264", key+".input, whose video is not compressed", false)
			} else if err == nil && in.Kind == input.SRT {
				add(ffmpeg.Protocol, "srt", key+".input", false)
			}
		}
	}
	add(ffmpeg.Encoder, "aac", "audio", false)
	for _, name := range slices.Sorted(maps.Keys(c.Channels.Named)) {
		if ch, _ := c.Channels.Entry(name); len(ch.Input) > 0 {
			addChannel("channels."+name, ch)
		}
	}
	addChannel("channels.defaults", c.Channels.Defaults)
	if c.EncodesVideos() {
		add(ffmpeg.Encoder, tools.Software().Encoder(c.VOD.Codec), "vod.codec: "+c.VOD.Codec, false)
	}
	if c.Encodes() || c.EncodesVideos() {
		add(ffmpeg.Filter, "zscale", "videos and inputs in HDR that are encoded as H.264", true)
		add(ffmpeg.Protocol, "srt", "channels with an srt:// input", true)
	}
	return unmet
}

// HasFFmpeg reports whether this machine has the program of encoder.ffmpeg.
func (c *Origin) HasFFmpeg() bool {
	_, err := exec.LookPath(c.Encoder.FFmpeg)
	return err == nil
}
