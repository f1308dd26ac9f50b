package admin

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"weir/internal/api"
)

// ImportRoute returns the API by which an origin takes the channels of an IPTV list.
func ImportRoute(take func(*api.ImportRequest) (api.Import, error)) Route {
	return Route{api.ImportPath, map[string]Call{http.MethodPost: func(r *http.Request) (int, any, error) {
		var list api.ImportRequest
		d := json.NewDecoder(http.MaxBytesReader(nil, io.NopCloser(uploadOf(r)), api.MaxImport))
		d.DisallowUnknownFields()
		err := d.Decode(&list)
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			return 0, nil, api.Errorf(http.StatusRequestEntityTooLarge, "too_large", "the list has more than %d MiB of entries", api.MaxImport>>20)
		} else if err != nil {
			return 0, nil, api.BadRequest("body: %s", strings.TrimPrefix(err.Error(), "json: "))
		}
		result, err := take(&list)
		return http.StatusOK, result, err
	}}}
}
