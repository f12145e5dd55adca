package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"
)

// Names on the bus.
const (
	busName      = "org.freedesktop.systemd1"
	managerPath  = "/org/freedesktop/systemd1"
	managerName  = busName + ".Manager"
	unitIface    = busName + ".Unit"
	serviceIface = busName + ".Service"
	busItself    = "org.freedesktop.DBus"
	jobIface     = busName + ".Job"
)

// bus is systemd over D-Bus.
type bus struct {
	conn    *dbus.Conn
	signals chan *dbus.Signal
	owner   string // unique name of systemd: others may send signals, too
	direct  bool   // connected to privateSocket: there are no others
}

// privateSocket is where systemctl reaches systemd without a bus (systemd(1), "Sockets and FIFOs"). It is no promised interface, so it serves only
// while the bus is down, when the alternative is a stop that fails and a fencing.
const privateSocket = "unix:path=/run/systemd/private"

func dialPrivate(ctx context.Context) (*dbus.Conn, error) {
	conn, err := dbus.Dial(privateSocket)
	if err != nil {
		return nil, err
	}
	if err := conn.Auth(nil); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	// A first message right behind the authentication often gets no answer until another one follows (seen with systemd 252).
	for ctx.Err() == nil {
		short, cancel := context.WithTimeout(ctx, pollTime)
		err := conn.Object(busName, managerPath).CallWithContext(short, busItself+".Peer.Ping", 0).Err
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			break
		}
	}
	return conn, nil
}

// dialBus connects; address "" means the system bus. The connection outlives ctx, so that a job can be cancelled.
func dialBus(ctx context.Context, address string) (manager, error) {
	type dialled struct {
		conn   *dbus.Conn
		direct bool
		err    error
	}
	ready := make(chan dialled)
	go func() {
		var d dialled
		if address == "" {
			d.conn, d.err = dbus.ConnectSystemBus()
			if d.err != nil {
				if conn, err := dialPrivate(ctx); err == nil {
					d = dialled{conn: conn, direct: true}
				}
			}
		} else {
			d.conn, d.err = dbus.Connect(address)
		}
		select {
		case ready <- d:
		case <-ctx.Done():
			if d.conn != nil {
				d.conn.Close()
			}
		}
	}()
	select {
	case d := <-ready:
		if d.err != nil {
			return nil, d.err
		}
		return &bus{conn: d.conn, direct: d.direct}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (b *bus) manager() dbus.BusObject { return b.conn.Object(busName, managerPath) }

// Close implements manager.
func (b *bus) Close() error { return b.conn.Close() }

// properties loads a unit and returns its properties of one interface (org.freedesktop.systemd1(5)).
func (b *bus) properties(ctx context.Context, unit, iface string) (all map[string]dbus.Variant, err error) {
	var path dbus.ObjectPath
	if err = b.manager().CallWithContext(ctx, managerName+".LoadUnit", 0, unit).Store(&path); err == nil {
		err = b.conn.Object(busName, path).CallWithContext(ctx, "org.freedesktop.DBus.Properties.GetAll", 0, iface).Store(&all)
	}
	if err != nil {
		return nil, fmt.Errorf("unit %s: %w", unit, busError(err))
	}
	return all, nil
}

// State implements manager.
func (b *bus) State(ctx context.Context, unit string) (unitState, error) {
	all, err := b.properties(ctx, unit, unitIface)
	if err != nil {
		return unitState{}, err
	}
	text := func(name string) string { s, _ := all[name].Value().(string); return s }
	units := func(name string) []string { s, _ := all[name].Value().([]string); return s }
	job, _ := all["Job"].Value().([]any) // number and path
	return unitState{
		Load: text("LoadState"), Active: text("ActiveState"), Sub: text("SubState"), Description: text("Description"),
		HasJob: len(job) > 0 && job[0] != uint32(0), Before: units("Before"), After: units("After"),
		// The dependencies along which a stop spreads (systemd.unit(5)).
		Parts: slices.Concat(units("ConsistsOf"), units("BoundBy"), units("RequiredBy"), units("RequisiteOf"), units("PropagatesStopTo")),
	}, nil
}

// Processes implements manager.
func (b *bus) Processes(ctx context.Context, unit string) (p processes, err error) {
	if !isService(unit) {
		return p, nil
	}
	all, err := b.properties(ctx, unit, serviceIface)
	if group, _ := all["ControlGroup"].Value().(string); group == "" {
		return p, err
	}
	mode, _ := all["KillMode"].Value().(string)
	p.Spared = mode == "process" || mode == "none"
	p.Main, _ = all["MainPID"].Value().(uint32)
	var list []struct {
		Group   string
		PID     uint32
		Command string
	}
	err = busError(b.manager().CallWithContext(ctx, managerName+".GetUnitProcesses", 0, unit).Store(&list))
	if errors.Is(err, errNoUnit) {
		return p, nil // unloaded meanwhile, which a unit with processes is not
	}
	for _, x := range list {
		p.All = append(p.All, x.PID)
	}
	return p, err
}

// busError tells a unit that is not there, and a systemd that is not, from what systemd refuses.
func busError(err error) error {
	var e dbus.Error
	if err == nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return err
	}
	if !errors.As(err, &e) {
		return fmt.Errorf("%w: %w", errAway, err) // of the connection
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(e.Name, "org.freedesktop.DBus.Error."), ".")
	switch {
	case e.Name == busName+".NoSuchUnit", name == "FileNotFound":
		return errNoUnit
	case slices.Contains([]string{"NoReply", "Disconnected", "ServiceUnknown", "NameHasNoOwner", "Spawn", "Timeout", "TimedOut", "LimitsExceeded"}, name):
		return fmt.Errorf("%w: %w", errAway, err)
	}
	return err
}

// subscribe asks for the ends of jobs, and for word when systemd leaves the bus: no end would be told then.
func (b *bus) subscribe(ctx context.Context) error {
	b.signals = make(chan *dbus.Signal, 256)
	b.conn.Signal(b.signals)
	if b.direct {
		return nil // it is told everything
	}
	if err := b.conn.AddMatchSignalContext(ctx, dbus.WithMatchInterface(managerName), dbus.WithMatchMember("JobRemoved")); err != nil {
		return err
	}
	if err := b.conn.AddMatchSignalContext(ctx, dbus.WithMatchSender(busItself), dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(0, busName)); err != nil {
		return err
	}
	if err := b.conn.BusObject().CallWithContext(ctx, busItself+".GetNameOwner", 0, busName).Store(&b.owner); err != nil {
		return err
	}
	return b.manager().CallWithContext(ctx, managerName+".Subscribe", 0).Err
}

// cancelTime bounds the request to cancel a job that took too long.
const cancelTime = time.Second

// Job implements manager.
func (b *bus) Job(ctx context.Context, verb, unit, mode string) (string, error) {
	method := map[string]string{"start": "StartUnit", "stop": "StopUnit", "reload": "ReloadUnit"}[verb]
	if method == "" {
		return "", fmt.Errorf("systemd has no job %q", verb)
	}
	if b.signals == nil {
		// Before the job: its end may come at once.
		if err := b.subscribe(ctx); err != nil {
			return "", busError(err)
		}
	}
	var job dbus.ObjectPath
	if err := b.manager().CallWithContext(ctx, managerName+"."+method, 0, unit, mode).Store(&job); err != nil {
		return "", busError(err)
	}
	for {
		select {
		case <-ctx.Done():
			late, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTime)
			defer cancel()
			// It may have ended meanwhile, and then there is nothing to cancel.
			_ = b.conn.Object(busName, job).CallWithContext(late, jobIface+".Cancel", 0).Err
			return "", ctx.Err()
		case s, open := <-b.signals:
			if !open || s == nil {
				return "", fmt.Errorf("%w: the connection was lost", errAway)
			}
			if s.Sender == busItself && s.Name == busItself+".NameOwnerChanged" {
				return "", fmt.Errorf("%w: it has left the bus", errAway)
			}
			if !b.direct && s.Sender != b.owner || s.Path != managerPath || s.Name != managerName+".JobRemoved" || len(s.Body) != 4 || s.Body[1] != job {
				continue
			}
			result, _ := s.Body[3].(string)
			return result, nil
		}
	}
}

// Ending implements manager.
func (b *bus) Ending(ctx context.Context) bool {
	property := func(path dbus.ObjectPath, iface, name string) string {
		var v dbus.Variant
		if err := b.conn.Object(busName, path).CallWithContext(ctx, "org.freedesktop.DBus.Properties.Get", 0, iface, name).Store(&v); err != nil {
			return ""
		}
		s, _ := v.Value().(string)
		return s
	}
	if property(managerPath, managerName, "SystemState") == "stopping" {
		return true
	}
	var own dbus.ObjectPath
	// 0 is the process that asks (org.freedesktop.systemd1(5)). It may be in no unit.
	if err := b.manager().CallWithContext(ctx, managerName+".GetUnitByPID", 0, uint32(0)).Store(&own); err != nil {
		return false
	}
	return property(own, unitIface, "ActiveState") == "deactivating"
}

// Reload implements manager.
func (b *bus) Reload(ctx context.Context) error {
	return busError(b.manager().CallWithContext(ctx, managerName+".Reload", 0).Err)
}

// Units implements manager.
func (b *bus) Units(ctx context.Context) ([]string, error) {
	var files []struct{ Path, State string }
	if err := b.manager().CallWithContext(ctx, managerName+".ListUnitFiles", 0).Store(&files); err != nil {
		return nil, err
	}
	list := make([]string, 0, len(files))
	for _, f := range files {
		list = append(list, f.Path)
	}
	return list, nil
}
