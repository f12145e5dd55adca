package daemon

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/node/controller"
)

// loadEvery is how often the kernel works out the load average.
const loadEvery = 5 * time.Second

// watchLoad tells the cluster when this machine gets busier than load-threshold, and when that is over, until ctx ends.
func (d *instance) watchLoad(ctx context.Context) {
	tick := time.NewTicker(loadEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := d.tellLoad(ctx); err != nil && ctx.Err() == nil {
			d.log.Debug("report the load", "error", err)
		}
	}
}

func (d *instance) tellLoad(ctx context.Context) error {
	s, err := d.loop.State(ctx, false)
	if err != nil {
		return err
	}
	if m := s.Member(d.name); m == nil || !m.Online {
		return nil
	}
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return err
	}
	load := float64(info.Loads[0]) / (1 << unix.SI_LOAD_SHIFT) // of the last minute: sysinfo(2)
	e := controller.LoadReport(s.Document, time.Now(), d.name, load/float64(runtime.NumCPU()))
	if e == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, loadEvery)
	defer cancel()
	_, out, err := d.loop.Propose(ctx, e)
	if err = cmp.Or(err, out.Err); err != nil {
		return err
	}
	d.log.Info("load-threshold changes how many operations run here at a time", "load", load, "limit", cmp.Or(e.Attributes[0].Value, "none"))
	return nil
}
