package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/encoder/ladder"
	"weir/internal/protocol/api"
)

// VOD is how files become videos.
type VOD struct {
	Ladder  []string      `yaml:"ladder" kind:"ladder" words:"true" live:"true"`
	Codec   string        `yaml:"codec" enum:"h264,hevc,av1" live:"true"`
	Preset  string        `yaml:"preset" enum:"ultrafast,superfast,veryfast,faster,fast,medium,slow" live:"true"`
	Segment time.Duration `yaml:"segment" min:"1s" max:"10s" live:"true"`
	MaxSize Size          `yaml:"max_size" min:"1MiB" max:"16TiB" live:"true"`
	Queue   int           `yaml:"queue" min:"1" max:"1000" live:"true"`

	api.JobDefaults `yaml:",embed" live:"true"`

	Encryption string `yaml:"encryption" enum:"none,cbcs,cenc,cbcs-cenc,aes-128" live:"true"`

	Workers  int      `yaml:"workers" min:"0" max:"1024"`
	OnOrigin bool     `yaml:"on_origin"`
	Encoders []string `yaml:"encoders" kind:"name" words:"true" live:"true"` // names of publishers

	Watch   string        `yaml:"watch" kind:"dir"`
	Library string        `yaml:"library" kind:"dir"`
	Replace bool          `yaml:"replace" live:"true"`
	Settle  time.Duration `yaml:"settle" min:"100ms" max:"1h"`

	WatchLinks bool `yaml:"watch_links" live:"true"`
}

func defaultVOD() VOD {
	return VOD{Ladder: ladder.DefaultVOD(), Codec: "h264", Preset: "fast", Segment: 4 * time.Second,
		JobDefaults: api.JobDefaults{Surround: "source"}, MaxSize: 200 * GiB, Queue: 100, Encryption: api.NoEncryption, OnOrigin: true, Settle: 30 * time.Second}
}

func (c *Origin) checkVOD(s *source) {
	v := &c.VOD
	if _, err := ladder.Parse(v.Ladder); err != nil {
		s.badf("vod.ladder", "%v", err)
	}
	if v.Segment%time.Second != 0 {
		s.badf("vod.segment", "%s: allowed are whole seconds from 1s to 10s", short(v.Segment))
	}
	if !slices.Contains([]string{"source", ladder.AC3, ladder.EAC3}, v.Surround) {
		s.badf("vod.surround", "%q is not allowed: allowed are source, ac3, eac3", v.Surround)
	}
	if v.Loudness != 0 && v.Loudness > -10 {
		s.badf("vod.loudness", "%d: allowed are -40 to -10 LUFS, or 0 to leave audio as it is", v.Loudness)
	}
	if s.encoder { // the rest is the origin's, whose file weir encode may share
		return
	}
	if !v.OnOrigin && len(v.Encoders) == 0 && !c.InFleet() {
		s.badf("vod.on_origin", "false contradicts vod.encoders, which names no publisher: no machine could encode videos")
	}
	for _, name := range v.Encoders {
		if !c.Ingest.RequireKey && !slices.ContainsFunc(c.Ingest.Publishers, func(p Publisher) bool { return p.Name == name }) {
			s.warnf("vod.encoders", "%s does nothing: no line of ingest.keys_file begins with this name", name)
		}
	}
	if v.Watch == "" && v.Library == "" {
		if v.Settle != defaultVOD().Settle {
			s.warnf("vod.settle", "does nothing: no directory is watched while vod.watch is not given, nor vod.library")
		}
		if v.Replace {
			s.warnf("vod.replace", "does nothing: it concerns the files in vod.watch and vod.library")
		}
	} else if v.Watch != "" && v.Library != "" && nested(v.Watch, v.Library) {
		s.badf("vod.library", "%s and vod.watch %s must not lie within each other: both would take the same files", v.Library, v.Watch)
	}
	c.checkFolder(s, "vod.watch", v.Watch)
	c.checkFolder(s, "vod.library", v.Library)
}

func (c *Origin) checkFolder(s *source, key, dir string) {
	switch {
	case dir == "":
	case c.Store.Dir == "":
		s.badf(key, "videos need a disk: name a directory in store.dir (--data DIR), or delete this key")
	case nested(dir, c.Store.Dir):
		s.badf(key, "%s and store.dir %s must not lie within each other: weir would take its own files for videos", dir, c.Store.Dir)
	case c.Ingest.Watch.Dir != "" && nested(dir, c.Ingest.Watch.Dir):
		s.badf(key, "%s and ingest.watch.dir %s must not lie within each other: weir would take channels for videos", dir, c.Ingest.Watch.Dir)
	default:
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			s.warnf(key, "there is no directory %s: it is watched as soon as it is there", dir)
		}
	}
}

// nested reports whether one of two directories is the other, or lies below it.
func nested(a, b string) bool {
	a, errA := filepath.Abs(a)
	b, errB := filepath.Abs(b)
	below := func(dir, other string) bool {
		rel, err := filepath.Rel(dir, other)
		return err == nil && filepath.IsLocal(rel)
	}
	return errA == nil && errB == nil && (below(a, b) || below(b, a))
}
