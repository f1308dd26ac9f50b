package audio

import "testing"

func FuzzLayoutElement(f *testing.F) {
	f.Add([]byte{0x11, 0x80, 0x04, 0xc8, 0x44, 0x00, 0x20, 0x00, 0xc4, 0x00})
	f.Fuzz(func(t *testing.T, config []byte) {
		if element := LayoutElement(config); len(element) > len(config)+1 {
			t.Errorf("%x gives %x", config, element)
		}
	})
}
