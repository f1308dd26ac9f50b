package pair

import (
	"encoding/hex"
	"math/rand/v2"
	"reflect"
	"strconv"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/live"
)

// fill gives every field of v that travels a random value. Of those that travel as JSON it makes zero values.
func fill(v reflect.Value, dice *rand.Rand) {
	switch v.Interface().(type) {
	case time.Time:
		v.Set(reflect.ValueOf(time.Unix(0, dice.Int64()).UTC()))
		return
	case *Segment, *uint64:
		if dice.IntN(2) == 0 {
			v.Set(reflect.New(v.Type().Elem()))
			fill(v.Elem(), dice)
		}
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for field, f := range v.Fields() {
			if field.Name != "Media" && field.Name != "Load" {
				fill(f, dice)
			}
		}
	case reflect.Slice:
		for i := range 1 + dice.IntN(3) {
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
			fill(v.Index(i), dice)
		}
	case reflect.Pointer:
		if dice.IntN(2) == 0 {
			v.Set(reflect.New(v.Type().Elem()))
		}
	case reflect.String:
		v.SetString(strconv.Itoa(dice.Int()))
	case reflect.Bool:
		v.SetBool(dice.IntN(2) == 0)
	default:
		v.Set(reflect.ValueOf(dice.Uint64()).Convert(v.Type()))
	}
}

// A field that the head leaves out would make the follower publish something else than the leader.
func TestEveryFieldOfAnUpdateArrives(t *testing.T) {
	for seed := range uint64(50) {
		var sent, got Update
		fill(reflect.ValueOf(&sent).Elem(), rand.New(rand.NewPCG(seed, 0)))
		var c codec
		record(&c, &sent, updateFields)
		c.reads = true
		record(&c, &got, updateFields)
		if c.err != nil || !reflect.DeepEqual(got, sent) {
			t.Fatalf("seed %d: %v\nsent %+v\n got %+v", seed, c.err, sent, got)
		}
	}
}

// During an upgrade the origins are of different releases, and either may lead.
func TestAReleaseMayAddFieldsToARecord(t *testing.T) {
	older := func(c *codec, s *Segment) { numbers(c, &s.Number) }
	f := func(write, read func(*codec, *Segment)) {
		t.Helper()
		var c codec
		var got []Segment
		list(&c, &[]Segment{{Number: 7, Epoch: "e1", Parts: []live.Part{{To: 2}}}, {Number: 8, Gap: true}}, 2, write)
		c.reads = true
		list(&c, &got, 2, read)
		if c.err != nil || !reflect.DeepEqual(got, []Segment{{Number: 7}, {Number: 8}}) {
			t.Errorf("got %+v: %v", got, c.err)
		}
	}
	f(segmentFields, older)
	f(older, segmentFields)
}

func TestADamagedListIsRefused(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		c := codec{reads: true, buf: []byte(text)}
		list(&c, new([]Init), 2, initFields)
		if c.err == nil || c.err.Error() != want {
			t.Errorf("%q: got %v, want %s", text, c.err, want)
		}
	}
	f("\x06", "a list in its head has 3 items, at most 2 are allowed")
	f("\x01", "a list in its head has -1 items, at most 2 are allowed")
	f("\x80", errHeadCut.Error())
	f("\x04\x00\x00\x00\x00", errHeadCut.Error())
	f("\x02\x00\x00\x00\x02\x00", errHeadCut.Error())
	f("\x02\x00\x00\x00\x02\x04ab", errHeadCut.Error()) // text that runs beyond its record
	f("\x02\x00\x00\x00\x01\x01", errHeadCut.Error())
}

// Both ends share the description of a record, so only these bytes notice a field that has moved.
func TestTheHeadKeepsItsFormat(t *testing.T) {
	const text = "000000460273440000000002000000310272040002390000000026020406080a0c0e101214160265042e78026998dc8ff9ce031a020002000000061c1e2002026f020000000402690201"
	open := &Segment{Number: 1, Timeline: 2, Duration: 3, Age: 4, Start: 5, Size: 7, Offset: 8, Epoch: "e", Ext: ".x", Init: "i", Timed: true,
		KeyFrame: cmaf.KeyFrame{At: 6, Offset: 9, Length: 10, Cut: 11}, Date: time.Unix(12, 13).UTC(),
		Parts: []live.Part{{Duration: 14, From: 15, To: 16, Independent: true, Of: "o"}}}
	want := Update{Session: "s", InStep: true, HandOver: true, Inits: []Init{{"i", []byte{1}}},
		Renditions: []RenditionUpdate{{Name: "r", Rewind: new(uint64(9)), Open: open}}}
	head, err := hex.DecodeString(text)
	var got Update
	c := codec{reads: true, buf: head, err: err}
	record(&c, &got, updateFields)
	if c.err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v: %v", got, c.err)
	}
}
