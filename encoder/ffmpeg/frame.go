package ffmpeg

import (
	"context"
	"errors"
	"fmt"
	"io"
)

const (
	// FrameHeight is that of the picture that [Frame] returns, in lines.
	FrameHeight = 540

	maxFrame = 4 << 20 // bytes
)

// Frame returns the first frame of a video in MP4 or MPEG-TS as JPEG. Nice is as in [Options].
func Frame(ctx context.Context, program string, s Sandbox, nice int, video []byte) ([]byte, error) {
	p, err := Start(Options{Program: program, Sandbox: s, Input: true, Nice: nice, Args: []string{
		"-threads", "1", "-protocol_whitelist", "pipe", "-format_whitelist", "mov,mpegts", "-i", "pipe:0", "-map", "0:v:0", "-frames:v", "1",
		"-vf", fmt.Sprintf("yadif=deint=interlaced,scale=trunc(%d*dar/2)*2:%[1]d", FrameHeight), "-pix_fmt", "yuvj420p", "-q:v", "4", "-f", "mjpeg", "pipe:1"}})
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, p.Kill)()
	go func() {
		_, _ = p.In.Write(video) // FFmpeg stops reading when it has the frame
		_ = p.In.Close()
	}()
	jpeg, err := io.ReadAll(io.LimitReader(p.Out, maxFrame))
	err = errors.Join(err, p.Out.Close(), p.Wait())
	if err != nil && ctx.Err() != nil { // that is why FFmpeg was killed
		return nil, context.Cause(ctx)
	}
	return jpeg, err
}
