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

// admit refuses a reading whose programmes do not fit beside those of the one before, which may be nil. There must be
// room for its own successor too, or it would be the last.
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
		need += added*atEdge + r.programmes*inRenewal
	}
	return w.CheckMemory(int64(need), fmt.Sprintf("its %d programmes need", r.programmes), shortenOrGrow)
}
