package admin

import (
	"bytes"
	"context"
	"net/http"

	"weir/edge/report"
	"weir/internal/protocol/api"
)

// A ViewerService counts the viewers of all edges. An empty channel means all channels.
type ViewerService interface {
	Viewers(ctx context.Context, channel string) (api.Viewers, error)
	History(ctx context.Context, channel string) api.ViewerHistory
	Days(ctx context.Context, channel, from, to string) (api.ViewerDays, error)
}

// ReportRoutes returns the API about past viewers.
func ReportRoutes(reporter *report.Reporter) []Route {
	return []Route{{"getReport", func(r *http.Request) (int, any, error) {
		q := r.URL.Query()
		out, err := reporter.Report(r.Context(), q)
		if err != nil || q.Get("format") != "csv" {
			return http.StatusOK, out, err
		}
		text := bytes.NewBufferString("\ufeff") // without it Excel does not read UTF-8
		err = report.WriteCSV(text, out, q.Get("table"))
		return http.StatusOK, document{contentType: "text/csv; charset=utf-8", text: text.Bytes()}, err
	}}}
}

// ViewerRoutes returns the API about viewers.
func ViewerRoutes(s ViewerService) []Route {
	return []Route{
		{"getViewers", func(r *http.Request) (int, any, error) {
			out, err := s.Viewers(r.Context(), r.URL.Query().Get("channel"))
			return http.StatusOK, out, err
		}},
		{"getViewerHistory", func(r *http.Request) (int, any, error) {
			return http.StatusOK, s.History(r.Context(), r.URL.Query().Get("channel")), nil
		}},
		{"listViewerDays", func(r *http.Request) (int, any, error) {
			q := r.URL.Query()
			out, err := s.Days(r.Context(), q.Get("channel"), q.Get("from"), q.Get("to"))
			return http.StatusOK, out, err
		}},
	}
}
