package ffmpeg

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// A memo is what [Detect] has found, for the process that follows a restart. Detect would keep its channels off the air
// for as long as several starts of FFmpeg take.
type memo struct {
	Subject       string          `json:"subject"`
	Version       string          `json:"version"`
	Release       [2]int          `json:"release"`
	Encoders      map[string]bool `json:"encoders"`
	Hardware      Hardware        `json:"hardware"`
	Device        string          `json:"device"`
	Writes        bool            `json:"writes"`
	DropsCaptions bool            `json:"drops_captions"`
}

// subjectOf returns a text that changes with the program, with the hardware that is wanted, and with the cards in dev.
func subjectOf(path, hardware, dev string) (subject string, hasCards bool) {
	info, err := os.Stat(path)
	if err != nil {
		return "", false
	}
	cards, _ := filepath.Glob(dev + "/dri/renderD*")
	nvidia, _ := filepath.Glob(dev + "/nvidia[0-9]*")
	return fmt.Sprintln(path, info.Size(), info.ModTime().UnixNano(), hardware, cards, nvidia), len(cards)+len(nvidia) > 0
}

// noteSubject records what t was detected for. It records nothing if a card has failed, since operators restart weir when
// they have installed its driver.
func (t *Tools) noteSubject(hardware, dev string) {
	subject, hasCards := subjectOf(t.Program, hardware, dev)
	if t.Hardware != "" || hardware == "off" || !hasCards {
		t.subject = subject
	}
}

// Memo returns what [Recall] reads; nil: the next process has to look for itself. t may be nil.
func (t *Tools) Memo() []byte {
	if t == nil || t.subject == "" {
		return nil
	}
	text, _ := json.Marshal(memo{t.subject, t.Version, [2]int{t.release.major, t.release.minor}, t.encoders, // it has only plain values
		t.Hardware, t.Device, t.Writes, t.DropsCaptions})
	return text
}

// Recall returns what [Detect] has found in the process before, or nil if the program, the wanted hardware or the cards
// have changed since.
func Recall(text []byte, program, hardware string, s Sandbox) *Tools {
	var m memo
	path, err := exec.LookPath(program)
	if err != nil || json.Unmarshal(text, &m) != nil {
		return nil
	}
	if subject, _ := subjectOf(path, hardware, "/dev"); subject == "" || subject != m.Subject {
		return nil
	}
	return &Tools{Program: path, Sandbox: s, Version: m.Version, Hardware: m.Hardware, Device: m.Device, Writes: m.Writes,
		DropsCaptions: m.DropsCaptions, subject: m.Subject, release: release{m.Release[0], m.Release[1]}, encoders: m.Encoders,
		lists: lazyLists(path, s)}
}
