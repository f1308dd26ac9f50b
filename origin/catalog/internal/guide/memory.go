package guide

import "fmt"

// What an EPG takes of the heap, in bytes.
const (
	atOrigin   = 40      // for a programme, while its source is read
	ofStation  = 600     // for a channel of the source, wanted or not
	atEdge     = 110     // for a programme of the viewers' app, with a usual title and subtitle that no other has
	inRenewal  = 330     // likewise, while the edge makes and saves its next guide
	checkEvery = 1 << 15 // channels and programmes
)

const shortenOrGrow = "use a source with fewer days or channels, or give it more memory"

// checkMemory ends a reading when there is no room for as much again.
func (p *parser) checkMemory() error {
	p.begun++
	if p.begun%checkEvery != 0 || p.wants.CheckMemory == nil {
		return nil
	}
	return p.wants.CheckMemory(int64(p.kept*atOrigin+len(p.ids)*ofStation), "reading on needs", shortenOrGrow)
}

// admit refuses a reading unless there is room for the programmes that it adds to the one before, which may be nil, and
// for their renewal. To refuse one that adds none would free nothing: an edge renews the last good EPG each hour too.
func (w *Wants) admit(r, before *reading) error {
	if w.CheckMemory == nil {
		return nil
	}
	added := r.programmes
	if before != nil {
		added = max(added-before.programmes, 0)
	}
	need := added * atOrigin
	if w.WithEdge {
		need += added * (atEdge + inRenewal)
	}
	return w.CheckMemory(int64(need), fmt.Sprintf("its %d programmes need", r.programmes), shortenOrGrow)
}
