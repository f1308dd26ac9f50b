package dvr

// A nameForm is the name of a segment without its number.
type nameForm struct{ epoch, ext string }

// A nameTable has each form of name once that segments of an index have. A slot that no segment uses any
// more goes to the next new form. The zero value is empty.
type nameTable struct {
	slots  []nameSlot
	byForm map[nameForm]uint32
	unused []uint32
}

type nameSlot struct {
	form nameForm
	uses int
}

// use returns the slot of a form, which keeps it until release has been called as often.
func (t *nameTable) use(form nameForm) uint32 {
	i, ok := t.byForm[form]
	if !ok {
		if n := len(t.unused); n > 0 {
			i, t.unused = t.unused[n-1], t.unused[:n-1]
		} else {
			i, t.slots = uint32(len(t.slots)), append(t.slots, nameSlot{})
		}
		if t.byForm == nil {
			t.byForm = map[nameForm]uint32{}
		}
		t.byForm[form], t.slots[i].form = i, form
	}
	t.slots[i].uses++
	return i
}

func (t *nameTable) at(i uint32) nameForm { return t.slots[i].form }

func (t *nameTable) release(i uint32) {
	p := &t.slots[i]
	p.uses--
	if p.uses == 0 {
		delete(t.byForm, p.form)
		p.form, t.unused = nameForm{}, append(t.unused, i)
	}
}
