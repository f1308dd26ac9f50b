package audio

// LayoutElement returns the program_config_element of an AudioSpecificConfig (ISO 14496-3 1.6.2.1 and 4.4.1.1), as it
// stands at the start of a frame of ADTS. It returns nil if the channels have a usual layout, or the config is damaged.
func LayoutElement(config []byte) []byte {
	const sbr, ps, explicitRate, pce = 5, 29, 15, 5
	c := bitCopier{from: config}
	skipRate := func() {
		if c.read(4) == explicitRate {
			c.read(24)
		}
	}
	object := c.read(5)
	skipRate()
	if c.read(4) != 0 { // channelConfiguration
		return nil
	}
	if object == sbr || object == ps {
		skipRate()
		c.read(5)
	}
	c.read(1)              // frameLengthFlag
	c.read(14 * c.read(1)) // coreCoderDelay
	c.read(1)              // extensionFlag

	c.put(3, pce)
	c.copy(10) // element_instance_tag, object_type, sampling_frequency_index
	// The front, side, back, LFE, data and coupling elements are counted first, and listed last.
	listed := 0
	for _, kind := range []struct{ count, each int }{{4, 5}, {4, 5}, {4, 5}, {2, 4}, {3, 4}, {4, 5}} {
		listed += c.copy(kind.count) * kind.each
	}
	for _, mixdown := range []int{4, 4, 3} {
		c.copy(mixdown * c.copy(1))
	}
	for range listed {
		c.copy(1)
	}
	if c.short {
		return nil
	}
	return append(c.p, 0) // the comment is empty, and begins at a whole byte
}

// A bitCopier reads bits, and writes some of them.
type bitCopier struct {
	bitWriter
	from  []byte
	at    int
	short bool // from has ended too soon
}

func (c *bitCopier) read(n int) (value int) {
	if c.at+n > 8*len(c.from) {
		c.short = true
		return 0
	}
	for end := c.at + n; c.at < end; c.at++ {
		value = value<<1 | int(c.from[c.at/8]>>(7-c.at%8)&1)
	}
	return value
}

func (c *bitCopier) copy(n int) int {
	value := c.read(n)
	c.put(n, value)
	return value
}
