package cmaf

import (
	"github.com/Eyevinn/mp4ff/av1"
	"github.com/Eyevinn/mp4ff/mp4"
)

// colour gathers what the boxes of a sample entry tell of the transfer characteristics.
type colour struct {
	preferred Transfer // over all others: of a message beside the parameter sets
	stream    Transfer // of the bitstream's parameter sets
	dolby     Transfer // of the Dolby Vision configuration
	colr      Transfer // of the colour information box
	codec     string   // of Dolby Vision, where it replaces the other
}

// videoRange decides. The bitstream counts for more than boxes, which muxers fill in from what
// they were declared.
func (c colour) videoRange() string {
	box := c.dolby
	if box == 0 {
		box = c.colr
	}
	declared := c.stream.VideoRange()
	switch {
	case c.preferred.VideoRange() != "":
		return c.preferred.VideoRange()
	case declared == "":
		return box.VideoRange()
	case declared == SDR && box == transferHLG:
		// HLG for old receivers, see AlternativeTransfer: the message that says so is with
		// the samples, where FFmpeg found it, and not in the init segment.
		return HLG
	}
	return declared
}

func (c *colour) message(kind int, payload []byte) {
	if kind == AlternativeTransfer && len(payload) > 0 {
		c.preferred = Transfer(payload[0])
	}
}

// box reads a colr box, ISO 14496-12 12.1.5: colour_type, primaries, transfer, matrix. "nclc" is QuickTime's.
func (c *colour) box(p []byte) {
	f := fields{p: p}
	if kind := string(f.take(4)); kind == "nclx" || kind == "nclc" {
		f.skip(2)
		c.colr = Transfer(min(f.u16(), 255))
	}
}

// vision reads dv_bl_signal_compatibility_id (Dolby Vision Streams Within the ISO Base Media
// File Format): what the base layer is to a decoder that knows nothing of Dolby Vision.
func (c *colour) vision(b *mp4.DoViConfigurationBox) {
	switch id := b.DVBLSignalCompatibilityID; {
	case id == 0 && (b.DVProfile == 5 || b.DVProfile == 10): // nothing; PQ whatever else is declared
		c.preferred = transferPQ
	case id == 1 || id == 6: // HDR10, Ultra HD Blu-ray
		c.dolby = transferPQ
	case id == 2: // SDR, BT.709
		c.dolby = 1
	case id == 4:
		c.dolby = transferHLG
	}
}

// sequence reads the AV1 sequence header in an av1C box: "if present, it SHALL be the first OBU"
// of configOBUs (AV1 Codec ISO Media File Format Binding 2.3.4).
func (c *colour) sequence(b *mp4.Av1CBox) {
	defer func() { _ = recover() }() // as decodeConfig: what mp4ff cannot read tells nothing
	p := b.ConfigOBUs
	head, err := av1.ParseOBUHeader(p)
	if err != nil || head.Type != av1.OBUSequenceHeader {
		return
	}
	p = p[head.HeaderSize:]
	if head.HasSizeField {
		_, n, err := av1.ReadLEB128(p)
		if err != nil {
			return
		}
		p = p[n:]
	}
	if h, err := av1.ParseSequenceHeader(p); err == nil {
		c.stream = Transfer(h.TransferCharacteristics)
	}
}
