package hlsfolder

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"weir/internal/protocol/api"
)

const (
	detailsFile = "film.json"
	maxExtra    = 16 << 20

	maxTitle       = 500 // bytes
	maxDescription = 4000
	maxTags        = 50
	maxTag         = 100
)

// Details are what film.json says. They are no file of the video: new details make no new version.
type Details = api.Details

// readExtras adds the extras that the folder has.
func (c *checker) readExtras() error {
	for _, extra := range []struct {
		name string
		add  func(text []byte) error
	}{{Poster, c.addPoster}, {Thumbnails, c.addThumbnails}, {Chapters, c.addChapters}, {detailsFile, c.addDetails}} {
		at, err := c.tree.find(extra.name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var text []byte
		if err == nil {
			text, err = c.read(at, maxExtra)
		}
		if err == nil && extra.name != Poster {
			text, err = plain(text)
		}
		if err == nil {
			err = extra.add(text)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", extra.name, err)
		}
	}
	return nil
}

func (c *checker) addPoster(p []byte) error {
	if kindOf(p) != image {
		return errors.New("it is not an image")
	}
	at, err := c.tree.find(Poster)
	if err == nil {
		_, err = c.need(at)
	}
	return err
}

func (c *checker) addThumbnails(text []byte) error {
	if kindOf(text) != subtitles {
		return errors.New("it does not begin with WEBVTT")
	}
	text, err := mapImages(text, func(uri string) (string, error) {
		at, err := c.tree.resolve(".", uri)
		if err == nil && c.files[at.name] == nil {
			err = c.checkImage(at)
		}
		if err == nil {
			_, err = c.need(at)
		}
		return relative(".", at.name), err
	})
	if err == nil {
		c.setText(Thumbnails, text)
	}
	return err
}

// checkImage keeps a cue from publishing any other file of the folder.
func (c *checker) checkImage(at regularFile) error {
	head, err := c.read(regularFile{source: at.source, size: min(at.size, 16)}, 16)
	if err == nil && kindOf(head) != image && !strings.HasPrefix(http.DetectContentType(head), "image/") && !bytes.Contains(head, []byte("ftypavi")) {
		err = fmt.Errorf("%s is no image", at.name)
	}
	return err
}

func (c *checker) addChapters(text []byte) error {
	if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
		return fmt.Errorf("it is no JSON: %w", err)
	}
	c.setText(Chapters, text)
	return nil
}

func (c *checker) addDetails(text []byte) error {
	d := &c.Details
	if err := json.NewDecoder(bytes.NewReader(text)).Decode(d); err != nil {
		return fmt.Errorf(`it must read as {"title": "...", "description": "...", "tags": ["..."]}: %w`, err)
	}
	oneLine := func(s string) string {
		return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return r == ' ' || unicode.IsControl(r) }), " ")
	}
	d.Title, d.Description = oneLine(d.Title), strings.TrimSpace(d.Description)
	for i, tag := range d.Tags {
		d.Tags[i] = oneLine(tag)
	}
	d.Tags = slices.DeleteFunc(d.Tags, func(tag string) bool { return tag == "" })
	if len(d.Title) > maxTitle || len(d.Description) > maxDescription || len(d.Tags) > maxTags ||
		slices.ContainsFunc(d.Tags, func(tag string) bool { return len(tag) > maxTag }) {
		return fmt.Errorf("the title may have %d bytes, the description %d, and each of at most %d tags %d", maxTitle, maxDescription, maxTags, maxTag)
	}
	d.Facts = d.Bounded().Facts
	if len(d.Tags) == 0 {
		d.Tags = nil
	}
	return nil
}
