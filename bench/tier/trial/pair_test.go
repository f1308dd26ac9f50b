package trial

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

var (
	faultsFor = flag.Duration("faults", 0, "for how long a pair of origins suffers faults in the order of -seed; 0: each fault once")
	browser   = flag.Bool("browser", true, "whether Chromium watches a pair too, which takes more of the machine than all else")
)

// Two origins, each channel from two encoders, and any of them is killed, stopped, frozen or cut
// off. Viewers of the edge see one discontinuity where the encoder changes, and nothing else.
func TestPairHidesEveryFault(t *testing.T) {
	tier.In(t, tier.Timing)
	tier.Long(t) // not beside the other stories: an origin that they hold up for a second is a second fault
	needPlayers(t)
	if *faultsFor > 0 { // a long run has the machine to itself, so the rules of real time count too
		s := chosenSeed(t)
		t.Run(fmt.Sprint("seed-", s), func(t *testing.T) {
			if found := try(t, byChance(s, *faultsFor)).broken(); len(found) > 0 {
				t.Errorf("times that rules were broken: %v", found)
			}
		})
		return
	}
	r := try(t, eachFaultOnce())
	found := r.broken()
	tier.AtMost(t, "longest stall of a player", r.longestStall, target)
	tier.AtMost(t, "answers of an origin that lag its peer beyond the wait", found[neverLess], 0)
	tier.AtMost(t, "short last segments that no backup replaced in time", found[noShortEnd], 0)
	for _, realTime := range []rule{noStall, neverLess, noShortEnd} {
		delete(found, realTime)
	}
	if len(found) > 0 {
		t.Errorf("times that rules were broken: %v", found)
	}
}

// Two origins that know nothing of each other do not pass for a pair.
func TestPairOfStrangersFailsTheTrial(t *testing.T) {
	story(t)
	needPlayers(t)
	p := plan{channels: []channelPlan{{"plain", segments, false, 0}}, strangers: true, phase: 700 * time.Millisecond, browser: *browser && *faultsFor > 0,
		faults: inTurn(fault{origin: killed, lasts: 4 * target})}
	found := try(t, p).broken()
	for _, want := range []rule{oneContentPerNumber, sameAtTheEnd} {
		if found[want] == 0 {
			t.Errorf("no judge missed that %s; they found %v", want, found)
		}
	}
}

// try runs a trial and returns its judged record. Its logs stay in artefacts.
func try(t *testing.T, p plan) *record {
	logs, err := filepath.Abs(filepath.Join("artefacts", t.Name()))
	if err == nil {
		_ = os.RemoveAll(logs)
		err = os.MkdirAll(logs, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, p, logs)
	players := newPlayers(s)
	audit := newAudit(s)
	ctx, stop := context.WithCancel(t.Context())
	var crew sync.WaitGroup
	defer crew.Wait()
	defer stop()
	crew.Go(func() { s.record.feelPauses(ctx) })
	crew.Go(func() { audit.run(ctx) })
	players.play()
	s.record.note("all play;%s", s.onAir())
	for began := time.Now(); ; players.collect() {
		if f, ok := p.faults(time.Since(began)); !ok || s.abandoned || !s.suffer(f) {
			break
		}
	}
	last := time.Now()
	audit.compare()
	players.reach(last)
	players.stop()
	stop()
	crew.Wait()
	s.record.note("the players have stopped")
	audit.recall()
	s.report(s.record.judge())
	return s.record
}

// report logs the trial with the first findings of each rule, and keeps all of it and every playlist
// in the folder of logs.
func (s *site) report(figures []string) {
	r := s.record
	var all []finding
	r.add(func() { all = slices.Concat(r.timeline, r.findings) })
	slices.SortStableFunc(all, func(a, b finding) int { return a.at.Compare(b.at) })
	var long, short strings.Builder
	var broken []rule
	count := map[rule]int{}
	for _, f := range all {
		line := fmt.Sprintf("%s %s\n", r.clock(f.at), f.text)
		if f.rule != "" {
			line = fmt.Sprintf("%s BROKEN (%s): %s\n", r.clock(f.at), f.rule, f.text)
			count[f.rule]++
			if count[f.rule] == 1 {
				broken = append(broken, f.rule)
			}
		}
		long.WriteString(line)
		if first, _, _ := strings.Cut(line, "\n"); count[f.rule] <= 3 && !strings.HasPrefix(f.text, " ") {
			short.WriteString(first + "\n")
		}
	}
	for _, b := range broken {
		figures = append(figures, fmt.Sprintf("broken %d times: %s", count[b], b))
	}
	whole := period{r.began, time.Now()}
	figures = append(figures, fmt.Sprintf("the machine paused for %v in all, the browser for %v; logs are in %s",
		paused(r.pauses, whole).Round(time.Millisecond), paused(r.pagePauses, whole), s.logs))
	text := func(lines fmt.Stringer) string {
		return fmt.Sprintf("%v\n%v%s\n", s.plan, lines, strings.Join(figures, "\n"))
	}
	s.Log(text(&short))
	s.keep("trial.log", text(&long))
	for _, of := range r.readers() {
		var texts strings.Builder
		for _, x := range r.versions(of) {
			fmt.Fprintf(&texts, "---- %s\n%s", r.clock(x.to), x.text)
		}
		s.keep(strings.NewReplacer("/live/", "-", "/index.m3u8", "", "/", "-", " (", "-", ")", "").Replace(of.String())+".txt", texts.String())
	}
}

func (s *site) keep(name, text string) {
	if err := os.WriteFile(filepath.Join(s.logs, name), []byte(text), 0o644); err != nil {
		s.Error(err)
	}
}

// needPlayers fails the test where a player is missing.
func needPlayers(t *testing.T) {
	t.Helper()
	tier.Need(t, "ffmpeg", chromium.Program())
	if _, err := os.Stat(hlsJS); err != nil {
		t.Fatalf("%v: make deps installs hls.js", err)
	}
}
