package cmaf

import (
	"bytes"
	"errors"

	"github.com/Eyevinn/mp4ff/bits"
	"github.com/Eyevinn/mp4ff/mp4"
)

var errIndivisible = errors.New("the fragment is not one run of samples that describe themselves")

// Divide makes two fragments of one: head with as many samples as last for most ticks at most, and tail with the others.
// It returns how long head lasts; 0, and no fragments: one of them would be empty. The fragment has one track and one
// run, and takes no defaults from its init segment.
func Divide(fragment []byte, most uint64) (head, tail []byte, ticks uint64, err error) {
	moof, samples, err := decodeFragment(fragment)
	if err != nil {
		return nil, nil, 0, err
	}
	n := 0
	for n < len(samples) && ticks+uint64(samples[n].Dur) <= most {
		ticks += uint64(samples[n].Dur)
		n++
	}
	if ticks == 0 || n == len(samples) {
		return nil, nil, 0, nil
	}
	head, errHead := encodeFragment(moof, samples[:n])
	tail, errTail := encodeFragment(moof, samples[n:])
	return head, tail, ticks, errors.Join(errHead, errTail)
}

// decodeFragment returns the samples of a fragment that is as [Divide] requires.
func decodeFragment(fragment []byte) (*mp4.MoofBox, []mp4.FullSample, error) {
	box, err := mp4.DecodeBoxSR(0, bits.NewFixedSliceReader(fragment))
	if err != nil {
		return nil, nil, err
	}
	moof, ok := box.(*mp4.MoofBox)
	if !ok || moof.Mfhd == nil || len(moof.Trafs) != 1 || len(moof.Traf.Truns) != 1 || moof.Traf.Tfhd == nil || moof.Traf.Tfdt == nil {
		return nil, nil, errIndivisible
	}
	run, at := moof.Traf.Trun, moof.Traf.Tfdt.BaseMediaDecodeTime()
	run.AddSampleDefaultValues(moof.Traf.Tfhd, nil)
	samples := make([]mp4.FullSample, len(run.Samples))
	data := fields{p: fragment}
	data.skip(int(run.DataOffset))
	for i, s := range run.Samples {
		samples[i] = mp4.FullSample{Sample: s, DecodeTime: at, Data: data.take(int(s.Size))}
		at += uint64(s.Dur)
	}
	if data.bad || len(data.p) > 0 {
		return nil, nil, errIndivisible
	}
	return moof, samples, nil
}

// encodeFragment writes samples as a fragment with the track and the sequence number of another.
func encodeFragment(like *mp4.MoofBox, samples []mp4.FullSample) ([]byte, error) {
	f, err := mp4.CreateFragment(like.Mfhd.SequenceNumber, like.Traf.Tfhd.TrackID)
	if err != nil {
		return nil, err
	}
	for _, s := range samples {
		f.AddFullSample(s)
	}
	f.Moof.Traf.Tfdt.Version = 1 // so that a later time fits in its place
	out := bytes.NewBuffer(make([]byte, 0, f.Size()))
	err = f.Encode(out)
	return out.Bytes(), err
}
