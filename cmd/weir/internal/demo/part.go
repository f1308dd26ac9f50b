package demo

import (
	"context"
	"sync/atomic"
)

// A runner is one life of a part: a node, or the clip.
type runner interface {
	Run(ctx context.Context) error
}

// A part is an origin or an encoder, which the user may stop and start again.
type part struct {
	name    string
	open    func() (runner, error) // assembles it anew, on the same ports
	orders  chan order
	running atomic.Bool
}

// An order asks a part to run or not to.
type order struct {
	run  bool
	done chan error // has room for the result
}

func newPart(name string, open func() (runner, error)) *part {
	return &part{name: name, open: open, orders: make(chan order)}
}

// run runs first, and then obeys orders until ctx is done or the part fails.
func (p *part) run(ctx context.Context, first runner) error {
	p.running.Store(true)
	stop, ended := launch(ctx, first)
	for {
		select {
		case o := <-p.orders:
			var err error
			if o.run && ended == nil {
				var next runner
				if next, err = p.open(); err == nil {
					stop, ended = launch(ctx, next)
				}
			} else if !o.run && ended != nil {
				stop()
				err, ended = <-ended, nil
			}
			p.running.Store(ended != nil)
			o.done <- err
		case err := <-ended:
			return err
		case <-ctx.Done():
			if ended == nil {
				return nil
			}
			return <-ended
		}
	}
}

func launch(ctx context.Context, r runner) (stop func(), ended <-chan error) {
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan error, 1)
	go func() {
		defer cancel()
		result <- r.Run(ctx)
	}()
	return cancel, result
}

// set starts or stops the part, and returns when it has started or stopped. If it is in that state
// already, nothing happens.
func (p *part) set(ctx context.Context, run bool) error {
	o := order{run, make(chan error, 1)}
	select {
	case p.orders <- o:
		return <-o.done
	case <-ctx.Done():
		return ctx.Err()
	}
}
