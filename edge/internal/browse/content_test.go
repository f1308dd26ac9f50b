package browse

import (
	"strings"
	"testing"
	"testing/synctest"

	"weir/internal/protocol/lineup"
)

// withElements returns a line of [programme] that has further elements.
func withElements(line, elements string) string {
	return strings.Replace(line, "</programme>", elements+"</programme>", 1)
}

const matchImage = "http://epg.example/a?b&c"

// withMatches runs a test in which a league has a match now, and one that is rated 16 in five days.
func withMatches(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		l := &lineup.Piece{ProgrammeImages: true, Channels: []*lineup.Entry{{Dir: "/live/sport/", GuideID: "s"}},
			Videos: []*lineup.Entry{{Dir: "/vod/final/", Title: "The Final", Subtitle: "Lake Town - Old Boys"}}}
		test(newRig(t, l, withElements(programme("s", "League", -10, 80),
			`<sub-title>Bayern München - &lt;b&gt;Rovers&lt;/b&gt;</sub-title><category lang="en">Sport</category><category lang="en">sport</category>`+
				`<category lang="de">Fußball</category><category>Football</category><icon src="http://epg.example/a?b&amp;c"/>`)+
			withElements(programme("s", "&lt;br&gt;", 80, 90), `<sub-title>`+strings.Repeat("x", 60_000)+`</sub-title><icon src="javascript:alert(1)"/>`)+
			withElements(programme("s", "League", 7200, 7300),
				`<sub-title>Hill - Rovers</sub-title><category>Boxing</category><icon src="http://epg.example/b"/><rating><value>16</value></rating>`)))
	})
}

func TestAProgrammeSaysWhoPlays(t *testing.T) {
	withMatches(t, func(r *rig) {
		r.want("home", "on_now.now.subtitle", "Bayern München - Rovers")
		r.want("programme?channel=sport", "programme.categories", "Sport|Football")
		image := lineup.ProgrammeImage{Channel: lineup.ChannelSum("sport"), At: 946684200, Digest: lineup.DigestOfImage(matchImage)}
		r.want("grid", "rows.programmes.image", image.Path()+"|-")
		r.want("grid", "rows.programmes.title", "League|sport")
		r.want("title?id=live/sport", "next.subtitle", strings.Repeat("x", shortText)+"…")
	})
}

func TestASearchFindsSubtitlesAndCategories(t *testing.T) {
	withMatches(t, func(r *rig) {
		f := func(q, want string) {
			t.Helper()
			r.want("search?q="+q, "programmes.programme.subtitle", want)
		}
		f("rovers", "Bayern München - Rovers|Hill - Rovers")
		f("football+munchen+league", "Bayern München - Rovers")
		f("boxing", "Hill - Rovers")
		f("bayern+hill", "")
		f("roverssport", "")
		f("-", "")
		r.want("search?q=old+boys", "movies.name", "final")
	})
}

// The lineup has ages only for the next days.
func TestAChildLearnsNothingOfWhoPlaysInALockedProgramme(t *testing.T) {
	withMatches(t, func(r *rig) {
		r.ageLimit = new(12)
		const want = `"programme":{"title":"sport","start":947116800,"end":947122800,"locked":true}`
		if got := r.get("paid", "programme?channel=sport&at=947116800"); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
		r.want("search?q=rovers", "programmes.programme.subtitle", "Bayern München - Rovers")
		r.want("search?q=boxing", "programmes", "")
	})
}
