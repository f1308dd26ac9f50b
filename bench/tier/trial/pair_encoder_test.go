package trial

import (
	"fmt"
	"os/exec"
	"strings"
)

// A muxer is one of the ways in which the manual has FFmpeg push.
type muxer struct {
	name, file string
	soundFile  string   // takes the audio, by a muxer of its own; "": file takes all
	options    []string // names and values in turn
	videos     int
	parts      bool
	apart      bool // the audio is a rendition of its own
	endless    bool // FFmpeg ends with its connection, unless its fifo makes another
}

var (
	segments = muxer{name: "hls", file: "%v/index.m3u8", videos: 2, options: []string{
		"hls_time", "2", "hls_list_size", "6", "hls_segment_type", "fmp4", "hls_fmp4_init_resend", "1",
		"hls_flags", "independent_segments+program_date_time", "master_pl_name", "master.m3u8",
		"var_stream_map", "v:0,a:0,name:small v:1,a:1,name:large", "method", "PUT", "ignore_io_errors", "1"}}
	lowDASH = muxer{name: "dash", file: "x.mpd", videos: 1, parts: true, apart: true, options: []string{
		"streaming", "1", "ldash", "1", "seg_duration", "2", "frag_type", "duration", "frag_duration", "0.333",
		"adaptation_sets", "id=0,streams=v id=1,streams=a", "use_timeline", "0", "window_size", "10", "method", "PUT", "ignore_io_errors", "1"}}
	lowPOST = muxer{name: "mp4", file: "Streams(av.cmfv)", videos: 1, parts: true, endless: true, options: []string{
		"movflags", "cmaf+delay_moov+frag_keyframe+frag_discont", "frag_duration", "333000", "method", "POST"}}
	lowPOSTs = muxer{name: "mp4", file: "Streams(v.cmfv)", soundFile: "Streams(a.cmfa)", videos: 1, parts: true, apart: true, endless: true, options: lowPOST.options}
)

// An encoder is a stock FFmpeg that encodes the camera's video and a tone.
type encoder struct {
	*process
	channel channelPlan
	name    string
	ways    map[*originHost]*relay
}

func (e *encoder) String() string { return e.channel.name + "@" + e.name }

func (s *site) addEncoders(c channelPlan) {
	for i, name := range []string{"a", "b"} {
		e := &encoder{channel: c, name: name, ways: map[*originHost]*relay{}}
		for j, o := range s.origins {
			if c.both || i == j {
				e.ways[o] = s.wayTo(o, o.ingest)
			}
		}
		s.encoders = append(s.encoders, e)
	}
}

// startEncoder starts FFmpeg, whose timestamps begin at zero and whose segments begin now.
func (s *site) startEncoder(e *encoder) {
	m := e.channel.muxer
	args := strings.Fields(fmt.Sprintf(`-nostdin -hide_banner -nostats -loglevel level+warning -filter_threads 1
		-probesize 32 -f rawvideo -pixel_format gray -video_size %dx%d -framerate 25 -i pipe:0 -f lavfi -i sine=sample_rate=48000
		-c:v libx264 -threads 1 -preset ultrafast -tune zerolatency -bf %d -pix_fmt yuv420p -g 50 -sc_threshold 0 -b:v 100k
		-c:a aac -aac_coder fast -b:a 24k -flags +global_header -map 0:v -map 1:a`, pictureWidth, pictureHeight, e.channel.bFrames))
	if m.videos > 1 {
		args = append(args, "-map", "0:v", "-map", "1:a", "-s:v:1", "128x64", "-b:v:1", "200k")
	}
	path := e.String()
	if s.plan.strangers {
		path = e.channel.name
	}
	var folders []string
	for _, o := range s.origins {
		if way := e.ways[o]; way != nil {
			folders = append(folders, "http://"+way.addr+"/ingest/"+path+"/")
		}
	}
	cmd := exec.Command("ffmpeg", append(args, m.output(folders)...)...)
	camera, err := cmd.StdinPipe()
	if err != nil {
		s.Fatal(err)
	}
	s.ffmpegs++
	e.process = s.start(e.String(), cmd)
	s.record.note("%v is FFmpeg %d", e, s.ffmpegs)
	go film(camera, s.began, s.ffmpegs) // ends with the process
}

// output returns FFmpeg's arguments for pushing to one origin or to both. Each has a queue that
// overflows rather than hold up the other.
func (m muxer) output(folders []string) (args []string) {
	if len(folders) == 1 && !m.endless {
		for i := 0; i < len(m.options); i += 2 {
			args = append(args, "-"+m.options[i], m.options[i+1])
		}
		return append(args, "-f", m.name, folders[0]+m.file)
	}
	options := "f=" + m.name
	for i := 0; i < len(m.options); i += 2 {
		options += fmt.Sprintf(`:%s=\'%s\'`, m.options[i], m.options[i+1])
	}
	var urls []string
	for _, folder := range folders {
		if m.soundFile == "" {
			urls = append(urls, "["+options+"]"+folder+m.file)
		} else {
			urls = append(urls, "[select=v:"+options+"]"+folder+m.file, "[select=a:"+options+"]"+folder+m.soundFile)
		}
	}
	return []string{"-f", "tee", "-use_fifo", "1", "-fifo_options",
		"queue_size=600:drop_pkts_on_overflow=1:restart_with_keyframe=1:attempt_recovery=1:recover_any_error=1:recovery_wait_time=1",
		strings.Join(urls, "|")}
}
