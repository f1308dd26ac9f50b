package film

import (
	"context"
	"io"
	"net/http"
	"testing"

	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

// BenchmarkFilmFirstByte measures each of the three requests with which a player starts a film, up to its first byte.
func BenchmarkFilmFirstByte(b *testing.B) {
	l, err := New(Options{Store: blob.NewMemory(), Exclusive: true})
	if err != nil {
		b.Fatal(err)
	}
	info, err := l.Add(b.Context(), "film", folderOf(1, 6, 1<<20), nil)
	if err != nil {
		b.Fatal(err)
	}
	viewers := l.Viewers(nil)
	for _, file := range [][2]string{{"multivariant", filmPath}, {"playlist", info.Path() + "v/index.m3u8"}, {"segment", info.Path() + "v/0.ts"}} {
		b.Run(file[0], func(b *testing.B) {
			req := &web.Request{Method: http.MethodGet, Path: file[1]}
			b.ReportAllocs()
			for b.Loop() {
				resp, err := viewers.Serve(context.Background(), req)
				if err != nil || resp.Status != http.StatusOK {
					b.Fatal(resp, err)
				}
				if _, err := web.Copy(context.Background(), leaver{}, resp.Body, 0); err == nil {
					b.Fatal("nothing was written")
				}
				resp.Close()
			}
		})
	}
}

// A leaver is a client that leaves at the first byte.
type leaver struct{}

func (leaver) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }
