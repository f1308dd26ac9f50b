package encoder

import (
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/internal/format/mpegts"
)

// A State is what a channel does.
type State string

// The states of a channel.
const (
	OnAir    State = "on_air"
	Starting State = "starting" // an input delivers frames, or is being opened
	Failing  State = "failing"  // no input does
	Waiting  State = "waiting"  // for the beginning of its event
	Idle     State = "idle"     // it is on demand, and has no viewers
	Standby  State = "standby"  // the other origin of a pair reads it, since its account has a limit
	Stopped  State = "stopped"  // by the operator
	Ended    State = "ended"
)

// A Status describes a channel at a moment. It has no secrets.
type Status struct {
	Channel    string
	State      State
	OnDemand   bool      // its inputs are open only while it has viewers
	Since      time.Time // when the current run went on air
	Start, End time.Time // of its event; zero: it has none
	Input      int       // index of the input on air; -1: none
	Inputs     []InputStatus
	Renditions []string // that are encoded; none: the input is published as it is
	AppsOnly   bool     // it copies video that browsers may not play
	Watermark  bool     // it is to have one
	Marked     bool     // what is on air has one
	Unmarked   string   // why it has none although it should; "": it has, or is about to
	Progress   Progress
	Restarts   int // of encoders and inputs that failed
	Switches   int // changes of the input on air
	Error      string
	Command    []string // of the encoding FFmpeg, or else of the reading one
	Said       []string // last warnings and errors of FFmpeg
}

// An InputStatus describes one input.
type InputStatus struct {
	Input    string
	State    string // on_air, ready, opening, resting, closed, played
	Fault    string // black, frozen, silent, not live or without video
	Rate     int64  // video bit rate; 0: unknown
	Restarts int
	Error    string   // of the last failure
	Notes    []string // where it does not fit the ladder, how it changed last, and what is wrong with its clocks
	Tracks   []string // what it had when it was last on air, and what became of each
	Command  []string
	Detector []string // command of the FFmpeg that checks it for faults
	Said     []string
	Health   mpegts.Report // zero where the input is a file
	Repairs  Repairs
}

// commandOf returns the command line of a process, with secrets masked.
func commandOf(p *ffmpeg.Process, args []string, in *input.Input) []string {
	return append([]string{p.Program()}, in.Mask(args)...)
}
