package cmaf

import (
	"math/bits"
	"slices"

	"github.com/Eyevinn/mp4ff/hevc"
)

// Types of NAL units (ITU-T H.265 table 7-1). Those from radl to rasl are of leading pictures, and those from
// blaWithLeading up to cra reset a decoder.
const (
	radl           = 6
	rasl           = 9
	blaWithLeading = 16
	idrWithLeading = 19
	cra            = 21
	pictureSet265  = 34
	suffixSEI      = 40
	dolbyLayer     = 63 // the enhancement layer of Dolby Vision
)

// kind265 returns the type of a NAL unit; -1: it has no payload.
func kind265(nal []byte) int {
	if len(nal) <= 2 {
		return -1
	}
	return int(nal[0] >> 1)
}

// A slice265 is a slice segment of HEVC that is not of an IDR frame, with the place of its picture order count
// (7.3.6.1).
type slice265 struct {
	nal          []byte
	sps          *hevc.SPS
	first, intra bool
	order        uint32 // slice_pic_order_cnt_lsb

	head, tail []byte // its payload: head has that count and is unescaped, and tail is as it came

	// In bits. A dependent segment has the count of the one before it, and orderBits 0.
	orderAt, orderBits int
}

// readUnit265 is readSlice265 for each NAL unit of a track in turn. It keeps the parameter sets.
func readUnit265(nal []byte, video *videoTrack) *slice265 {
	sets := video.codec.(*hevcHeaders)
	if sets.isSlice(nal) {
		return readSlice265(nal, sets)
	}
	video.try(func() error {
		_, err := sets.read(nal)
		return err
	})
	return nil
}

// readSlice265 returns nil for a slice that resets a decoder or is damaged.
func readSlice265(nal []byte, sets *hevcHeaders) *slice265 {
	const reach = 16 // bytes in which the count ends
	kind := kind265(nal)
	if kind < 0 || kind > rasl && kind != cra {
		return nil
	}
	s := &slice265{nal: nal}
	s.head, s.tail = cutPayload(nal[2:], reach)
	r := &bitReader{p: s.head}
	s.first = r.flag()
	if kind == cra {
		r.skip(1) // no_output_of_prior_pics_flag
	}
	pps := sets.pps[r.ue(63)]
	if pps == nil {
		return nil
	}
	s.sps = sets.sps[pps.SeqParameterSetID]
	if s.sps == nil || s.sps.Log2MaxPicOrderCntLsbMinus4 > 12 {
		return nil
	}
	dependent := !s.first && pps.DependentSliceSegmentsEnabledFlag && r.flag()
	if !s.first {
		r.skip(addressBits265(s.sps))
	}
	if !dependent {
		r.skip(int(pps.NumExtraSliceHeaderBits))
		s.intra = hevc.SliceType(r.ue(2)) == hevc.SLICE_I
		if pps.OutputFlagPresentFlag {
			r.skip(1)
		}
		if s.sps.SeparateColourPlaneFlag {
			r.skip(2)
		}
		s.orderBits = int(s.sps.Log2MaxPicOrderCntLsbMinus4) + 4
	}
	s.orderAt = r.pos
	s.order = r.bits(s.orderBits)
	if r.bad {
		return nil
	}
	return s
}

// addressBits265 returns the length of slice_segment_address, which counts coding tree blocks.
func addressBits265(sps *hevc.SPS) int {
	shift := sps.Log2MinLumaCodingBlockSizeMinus3 + 3 + sps.Log2DiffMaxMinLumaCodingBlockSize
	across := (sps.PicWidthInLumaSamples-1)>>shift + 1
	down := (sps.PicHeightInLumaSamples-1)>>shift + 1
	return bits.Len32(across*down - 1)
}

// withOrder returns the NAL unit with another picture order count.
func (s *slice265) withOrder(order uint32) []byte {
	w := &bitWriter{}
	w.copy(s.head, 0, s.orderAt)
	w.bits(order, s.orderBits)
	w.copy(s.head, s.orderAt+s.orderBits, 8*len(s.head))
	return append(appendEscaped(slices.Clone(s.nal[:2]), w.p), s.tail...)
}

// A keySlice265 is a slice segment of a CRA frame, whose head is exactly its header.
type keySlice265 struct {
	slice265
	restAt, end int // in bits: after what the slices of an IDR frame lack, and before byte_alignment
}

// readKeySlice265 returns nil for a slice that cannot be part of an IDR frame. That includes video with long-term
// reference frames, which later pictures name by their picture order counts.
func readKeySlice265(s *slice265, video *videoTrack) *keySlice265 {
	if kind265(s.nal) != cra || s.sps.LongTermRefPicsPresentFlag || s.orderBits > 0 && !s.intra {
		return nil
	}
	sets := video.codec.(*hevcHeaders)
	var header *hevc.SliceHeader
	parsed := video.try(func() (err error) {
		header, err = hevc.ParseSliceHeader(s.nal[:min(len(s.nal), maxHeader)], sets.sps, sets.pps)
		return err
	})
	if !parsed {
		return nil
	}
	k := &keySlice265{slice265: *s}
	k.nal = slices.Clone(s.nal)
	k.head = unescape(k.nal[2:header.Size])
	k.tail = k.nal[header.Size:]
	k.end = 8*len(k.head) - 1 - bits.TrailingZeros8(k.head[len(k.head)-1])
	r := &bitReader{p: k.head, pos: s.orderAt + s.orderBits}
	if s.orderBits > 0 {
		skipSliceReferences265(r, s.sps)
	}
	k.restAt = r.pos
	if r.bad || k.restAt > k.end {
		return nil
	}
	return k
}

// skipSliceReferences265 reads from short_term_ref_pic_set_sps_flag to slice_temporal_mvp_enabled_flag.
func skipSliceReferences265(r *bitReader, sps *hevc.SPS) {
	var sizes []uint32
	for _, set := range sps.ShortTermRefPicSets {
		sizes = append(sizes, uint32(set.NumDeltaPocs))
	}
	if r.flag() {
		r.skip(bits.Len(uint(max(1, len(sizes)) - 1))) // short_term_ref_pic_set_idx
	} else {
		skipReferenceSet265(r, sizes, true)
	}
	if sps.SpsTemporalMvpEnabledFlag {
		r.skip(1)
	}
}

// asIDR returns the slice as a NAL unit of an IDR frame.
func (k *keySlice265) asIDR() []byte {
	w := &bitWriter{}
	w.copy(k.head, 0, 1)
	w.bits(0, 1) // earlier pictures are shown
	w.copy(k.head, 2, k.orderAt)
	return k.finish(idrWithLeading, w)
}

// asLeading returns the slice as a NAL unit of a leading picture of that IDR frame. The decoder keeps the pictures
// with the ascending counts in kept, which are shown after it.
func (k *keySlice265) asLeading(order int32, kept []int32) []byte {
	w := &bitWriter{}
	w.copy(k.head, 0, 1)
	w.copy(k.head, 2, k.orderAt)
	if k.orderBits == 0 {
		return k.finish(radl, w)
	}
	w.bits(uint32(order), k.orderBits)
	w.bits(0, 1) // short_term_ref_pic_set_sps_flag
	if k.sps.NumShortTermRefPicSets > 0 {
		w.bits(0, 1) // inter_ref_pic_set_prediction_flag
	}
	w.ue(0) // num_negative_pics
	w.ue(uint32(len(kept)))
	for _, next := range kept {
		w.ue(uint32(next - order - 1))
		w.bits(0, 1) // used_by_curr_pic_s1_flag
		order = next
	}
	if k.sps.SpsTemporalMvpEnabledFlag {
		w.bits(0, 1)
	}
	return k.finish(radl, w)
}

// finish returns a NAL unit whose header begins with what w has.
func (k *keySlice265) finish(kind byte, w *bitWriter) []byte {
	w.copy(k.head, k.restAt, k.end)
	w.bits(1, 1) // alignment_bit_equal_to_one
	return append(appendEscaped([]byte{kind << 1, k.nal[1]}, w.p), k.tail...)
}
