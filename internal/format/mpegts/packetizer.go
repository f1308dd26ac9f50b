package mpegts

// A packetizer cuts bytes that arrive in pieces of any size into packets.
type packetizer struct {
	part [packetSize]byte
	have int // bytes of part that are there
}

// write calls packet for each one that p completes.
func (z *packetizer) write(p []byte, packet func([]byte)) {
	if z.have > 0 {
		n := copy(z.part[z.have:], p)
		p = p[n:]
		z.have += n
		if z.have < packetSize {
			return
		}
		packet(z.part[:])
	}
	for ; len(p) >= packetSize; p = p[packetSize:] {
		packet(p[:packetSize])
	}
	z.have = copy(z.part[:], p)
}
