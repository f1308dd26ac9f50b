package main

import (
	"reflect"
	"time"

	"github.com/alecthomas/kong"

	"weir/internal/format/duration"
)

// durationsWithDays makes every flag that is a duration take days too.
func durationsWithDays() kong.Option {
	return kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(func(c *kong.DecodeContext, into reflect.Value) error {
		token, err := c.Scan.PopValue("duration")
		if err != nil {
			return err
		}
		d, err := duration.Parse(token.String())
		into.SetInt(int64(d))
		return err
	}))
}
