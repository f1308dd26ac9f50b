package config

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"weir/encoder/ffmpeg"
)

// Sandbox returns what confines the node's FFmpeg. It withholds the config, and each file and directory that the config
// names, except those with media and with the certificates of authorities.
func (c *Origin) Sandbox() ffmpeg.Sandbox {
	media := []string{c.VOD.Watch, c.VOD.Library, c.Ingest.Watch.Dir}
	paths := slices.DeleteFunc(namedPaths(reflect.ValueOf(c).Elem()), func(path string) bool { return slices.Contains(media, path) })
	paths = append(paths, c.ChannelsFile(true), c.ChannelsFile(false), os.Getenv("CREDENTIALS_DIRECTORY"))
	if c.source != nil {
		paths = append(paths, c.source.file)
		paths = append(paths, c.source.private...)
	}
	return ffmpeg.Sandbox{Off: !c.Encoder.Confine, Withheld: slices.DeleteFunc(paths, func(path string) bool { return path == "" })}
}

// checkSandbox warns of inputs whose files FFmpeg may not read.
func (c *Origin) checkSandbox(s *source) {
	sandbox := c.Sandbox()
	for _, name := range c.Channels.unchecked(s) {
		for _, text := range c.Channels.Named[name].Input {
			if in, err := s.traitsOf(text); err == nil && in.FileName != "" && sandbox.Withholds(in.FileName) {
				s.warnf("channels."+name+".input", "FFmpeg may not read %s, which is among weir's own files: move it, or set encoder.confine to false", in.ShownFileName)
			}
		}
	}
}

// privatePaths returns what weir serve keeps in its state directory, where operators may keep media too, and its edge's files.
func (c *Serve) privatePaths() []string {
	paths := namedPaths(reflect.ValueOf(&c.Edge).Elem())
	for _, name := range []string{KeysDir, OriginDir, EdgeDir, MembershipFile, EncoderChannelsFile, "inherited.yaml"} {
		paths = append(paths, filepath.Join(c.State, name))
	}
	return paths
}

// namedPaths returns the values of the keys in a section that name a file or a directory.
func namedPaths(v reflect.Value) (paths []string) {
	switch v.Kind() {
	case reflect.Slice:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() == reflect.Struct; i++ {
			paths = append(paths, namedPaths(v.Index(i))...)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			tag := v.Type().Field(i).Tag
			switch key, kind := tag.Get("yaml"), tag.Get("kind"); {
			case key == "", key == "-", strings.HasSuffix(key, "ca_file"):
			case (kind == "file" || kind == "dir") && v.Field(i).Kind() == reflect.String:
				paths = append(paths, v.Field(i).String())
			default:
				paths = append(paths, namedPaths(v.Field(i))...)
			}
		}
	}
	return paths
}
