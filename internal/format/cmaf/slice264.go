package cmaf

import (
	"bytes"
	"math/bits"

	"github.com/Eyevinn/mp4ff/avc"
)

// Types of NAL units (ITU-T H.264 table 7-1).
const (
	plainSlice = 1
	idrSlice   = 5
	pictureSet = 8
)

// A marking is a memory_management_control_operation and its arguments (7.3.3.3).
type marking []uint32

// Some of those operations (table 7-9).
const (
	releaseShort = 1
	shortToLong  = 3
	releaseAll   = 5
)

// A picture264 is what the slices of a frame or field say of its place among the others.
type picture264 struct {
	idr      bool
	priority byte   // nal_ref_idc; 0: no picture refers to it
	number   uint32 // frame_num
	bottom   uint32 // bottom_field_flag
	order    uint32 // pic_order_cnt_lsb
	marking  []marking
}

// A slice264 is a slice of H.264 that is not of an IDR frame, with what is needed to rewrite its header (7.3.3).
type slice264 struct {
	picture264
	first, intra, field, cabac bool
	bottomDelta                int32 // delta_pic_order_cnt_bottom

	head, tail []byte // its payload: head has the header and is unescaped, and tail is as it came

	// Offsets and lengths in head, in bits.
	numberAt, numberBits  int
	orderAt, orderBits    int
	markingAt, markingEnd int
	dataAt                int
}

// readUnit264 is readSlice264 for each NAL unit of a track in turn. It keeps the parameter sets, which may change even
// between two fields. A damaged one leaves the former in force.
func readUnit264(nal []byte, video *videoTrack) *slice264 {
	sets := video.codec.(*avcHeaders)
	if sets.isSlice(nal) {
		return readSlice264(nal, sets)
	}
	video.try(func() error {
		_, err := sets.read(nal)
		return err
	})
	return nil
}

// readSlice264 returns nil for any other NAL unit, for a damaged one, and for slice groups and switching slices, which
// the Main and High profiles do not have.
func readSlice264(nal []byte, sets *avcHeaders) *slice264 {
	if nal[0]&31 != plainSlice {
		return nil
	}
	s := &slice264{}
	s.head, s.tail = cutPayload(nal[1:], maxHeader)
	s.priority = nal[0] >> 5 & 3
	r := &bitReader{p: s.head}
	s.first = r.ue(anyValue) == 0
	kind := avc.SliceType(r.ue(9) % 5)
	pps := sets.pps[r.ue(255)]
	if pps == nil || pps.NumSliceGroupsMinus1 > 0 || kind > avc.SLICE_I {
		return nil
	}
	sps := sets.sps[pps.SeqParameterSetID]
	if sps == nil || sps.SeparateColourPlaneFlag || max(sps.Log2MaxFrameNumMinus4, sps.Log2MaxPicOrderCntLsbMinus4) > 12 {
		return nil
	}
	s.intra = kind == avc.SLICE_I
	s.cabac = pps.EntropyCodingModeFlag
	s.readNumbers(r, sps, pps)
	if !s.intra {
		skipReferences264(r, kind, sps, pps)
	}
	s.readMarking(r)
	if s.cabac && !s.intra {
		r.ue(2) // cabac_init_idc
	}
	r.se() // slice_qp_delta
	if pps.DeblockingFilterControlPresentFlag && r.ue(2) != 1 {
		r.se()
		r.se()
	}
	s.dataAt = r.pos
	if r.bad {
		return nil
	}
	return s
}

// readNumbers reads from frame_num to redundant_pic_cnt.
func (s *slice264) readNumbers(r *bitReader, sps *avc.SPS, pps *avc.PPS) {
	s.numberAt = r.pos
	s.numberBits = int(sps.Log2MaxFrameNumMinus4) + 4
	s.number = r.bits(s.numberBits)
	s.field = !sps.FrameMbsOnlyFlag && r.flag()
	if s.field {
		s.bottom = r.bit()
	}
	s.orderAt = r.pos
	hasBottom := pps.BottomFieldPicOrderInFramePresentFlag && !s.field
	switch {
	case sps.PicOrderCntType == 0:
		s.orderBits = int(sps.Log2MaxPicOrderCntLsbMinus4) + 4
		s.order = r.bits(s.orderBits)
		if hasBottom {
			s.bottomDelta = r.se()
		}
	case sps.PicOrderCntType == 1 && !sps.DeltaPicOrderAlwaysZeroFlag:
		r.se()
		if hasBottom {
			r.se()
		}
	}
	if pps.RedundantPicCntPresentFlag {
		r.ue(127)
	}
}

// skipReferences264 reads past the reference lists of a P or B slice (7.3.3.1) and their weights (7.3.3.2).
func skipReferences264(r *bitReader, kind avc.SliceType, sps *avc.SPS, pps *avc.PPS) {
	lists := []uint{pps.NumRefIdxI0DefaultActiveMinus1}
	weighted := pps.WeightedPredFlag
	if kind == avc.SLICE_B {
		r.skip(1) // direct_spatial_mv_pred_flag
		lists = append(lists, pps.NumRefIdxI1DefaultActiveMinus1)
		weighted = pps.WeightedBipredIDC == 1
	}
	if r.flag() { // num_ref_idx_active_override_flag
		for i := range lists {
			lists[i] = uint(r.ue(31))
		}
	}
	for range lists {
		for modified := r.flag(); modified && !r.bad && r.ue(3) != 3; {
			r.ue(anyValue)
		}
	}
	if !weighted {
		return
	}
	codes := []int{2, 4} // of the weights and offsets of luma, and of chroma
	if sps.ChromaArrayType() == 0 {
		codes = codes[:1]
	}
	for range codes {
		r.ue(7) // the denominator
	}
	for _, last := range lists {
		for range min(last, 31) + 1 {
			for _, n := range codes {
				for range n * int(r.bit()) {
					r.se()
				}
			}
		}
	}
}

// readMarking reads dec_ref_pic_marking (7.3.3.3).
func (s *slice264) readMarking(r *bitReader) {
	arguments := [...]int{1: 1, 2: 1, 3: 2, 4: 1, 6: 1}
	s.markingAt = r.pos
	if s.priority != 0 && r.flag() {
		for operation := r.ue(6); operation != 0; operation = r.ue(6) {
			m := marking{operation}
			for range arguments[operation] {
				m = append(m, r.ue(anyValue))
			}
			s.marking = append(s.marking, m)
		}
	}
	s.markingEnd = r.pos
}

// as returns the slice as a NAL unit of another picture.
func (s *slice264) as(p picture264) []byte {
	w := &bitWriter{}
	kind := byte(plainSlice)
	w.copy(s.head, 0, s.numberAt)
	w.bits(p.number, s.numberBits)
	if s.field {
		w.bits(2|p.bottom, 2)
	} else {
		w.copy(s.head, s.numberAt+s.numberBits, s.orderAt)
	}
	if p.idr {
		kind = idrSlice
		w.ue(0) // idr_pic_id
	}
	w.bits(p.order, s.orderBits)
	w.copy(s.head, s.orderAt+s.orderBits, s.markingAt)
	p.writeMarking(w)
	w.copy(s.head, s.markingEnd, s.dataAt)
	tail := s.writeData(w)
	nal := appendEscaped([]byte{p.priority<<5 | kind}, w.p)
	return append(nal, tail...)
}

func (p *picture264) writeMarking(w *bitWriter) {
	switch {
	case p.priority == 0:
	case p.idr:
		w.bits(0, 2) // earlier pictures are shown, and it is a short-term reference
	case len(p.marking) == 0:
		w.bits(0, 1)
	default:
		w.bits(1, 1)
		for _, m := range p.marking {
			for _, code := range m {
				w.ue(code)
			}
		}
		w.ue(0)
	}
}

// writeData writes the macroblocks behind a new header, and returns the escaped bytes that follow unchanged.
func (s *slice264) writeData(w *bitWriter) (tail []byte) {
	whole := (s.dataAt + 7) / 8
	switch {
	case s.cabac:
		w.bits(0xff, -w.pos&7) // cabac_alignment_one_bit
	case w.pos&7 == s.dataAt&7:
		w.copy(s.head, s.dataAt, 8*whole)
	default: // all bits move, up to rbsp_stop_one_bit
		all := bytes.TrimRight(append(bytes.Clone(s.head), unescape(s.tail)...), "\x00")
		w.copy(all, s.dataAt, 8*len(all)-bits.TrailingZeros8(all[len(all)-1]))
		return nil
	}
	w.p = append(w.p, s.head[whole:]...)
	return s.tail
}
