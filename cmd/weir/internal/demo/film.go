package demo

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"weir/node/config"
)

const (
	filmName    = "test-card"
	filmSeconds = 30
)

// keepFilms gives an origin a directory in the demo's own, with a DVR for the channel and a small ladder for videos.
func (s *stage) keepFilms(c *config.Origin, name string, o Options) {
	c.Store.Dir, c.Store.KeepFree = filepath.Join(s.dir, name), 16*config.MiB
	ch := c.Channels.Named[Channel]
	ch.DVR = 10 * time.Minute
	c.Channels.Named[Channel] = ch
	c.Encoder.FFmpeg, c.Encoder.Hardware = o.FFmpeg, "off"
	c.VOD.Ladder, c.VOD.Preset, c.VOD.Workers = []string{"360p:600kbit/s", "144p:150kbit/s"}, "ultrafast", 1
	c.Catalog.Films = []config.FilmListing{{Name: filmName, Title: "Test card", Tags: []string{"Test", "Short films"},
		Description: "The English audio is a low tone and the German one a high tone. Point at the time bar to see its thumbnails."}}
}

// describeChannel gives the channel a title, and a guide with a programme every quarter of an hour.
func describeChannel(c *config.Origin) {
	ch, named := c.Channels.Named[Channel]
	if !named {
		ch = c.Channels.Defaults
	}
	ch.Title, ch.Number, ch.Tags = "weir live", 1, []string{"Test"}
	titles := []string{"Colour bars", "The clock", "Moving squares", "One long tone"}
	for i := range 24 * len(titles) {
		ch.Programmes = append(ch.Programmes, config.Programme{Title: titles[i%4], Start: fmt.Sprintf("%02d:%02d", i/4, i%4*15), Length: 15 * time.Minute})
	}
	c.Channels.Named = map[string]config.Channel{Channel: ch}
}

// shoot returns a Matroska file with the video of a filter graph, two languages, subtitles in both, and chapters.
func shoot(ctx context.Context, ffmpeg, dir, graph string) ([]byte, error) {
	subtitles := func(format string) string {
		var b strings.Builder
		for at := 0; at < filmSeconds; at += 2 {
			fmt.Fprintf(&b, "%d\n00:00:%02d,000 --> 00:00:%02d,900\n"+format+"\n\n", at/2+1, at, at+1, at)
		}
		return b.String()
	}
	chapters := ";FFMETADATA1\n"
	for i, title := range []string{"Beginning", "Middle", "End"} {
		chapters += fmt.Sprintf("[CHAPTER]\nTIMEBASE=1/1\nSTART=%d\nEND=%d\ntitle=%s\n", i*filmSeconds/3, (i+1)*filmSeconds/3, title)
	}
	for name, text := range map[string]string{"en.srt": subtitles("%d seconds have passed."), "de.srt": subtitles("%d Sekunden sind vergangen."), "chapters.txt": chapters} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	return record(ctx, ffmpeg, dir, graph, fmt.Sprintf(`-f lavfi -i sine=330:d=%[1]d -f lavfi -i sine=660:d=%[1]d
		-i en.srt -i de.srt -i chapters.txt -map 0 -map 1 -map 2 -map 3 -map 4 -map_chapters 5 -c:s srt
		-metadata:s:a:0 language=eng -metadata:s:a:1 language=ger -metadata:s:s:0 language=eng -metadata:s:s:1 language=ger`, filmSeconds))
}

// shootSilent returns a Matroska file with the video of a filter graph and silence, which is much quicker to encode.
func shootSilent(ctx context.Context, ffmpeg, dir, graph string) ([]byte, error) {
	return record(ctx, ffmpeg, dir, graph, fmt.Sprint("-f lavfi -i anullsrc=r=48000,atrim=duration=", filmSeconds))
}

// record returns a file with the video of a graph, and what further arguments of FFmpeg add.
func record(ctx context.Context, ffmpeg, dir, graph, further string) ([]byte, error) {
	// FFmpeg runs in the directory, whose name would need escaping in a graph.
	program, err := exec.LookPath(ffmpeg)
	if err == nil {
		program, err = filepath.Abs(program)
	}
	if err != nil {
		return nil, err
	}
	args := fmt.Sprintf("-v error -nostdin -y -f lavfi -i %s,trim=duration=%d %s -c:v mpeg4 -q:v 2 -c:a flac -threads 1 film.mkv", graph, filmSeconds, further)
	cmd := exec.CommandContext(ctx, program, strings.Fields(args)...)
	cmd.Dir = dir
	if said, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", ffmpeg, err, bytes.TrimSpace(said))
	}
	return os.ReadFile(filepath.Join(dir, "film.mkv"))
}
