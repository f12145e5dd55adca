// Package accounts knows the users and groups of a machine: those in /etc/passwd and /etc/group, and those that its name service has from
// elsewhere, such as a directory behind sssd, winbind or nslcd. A static program cannot load the modules of the name service; getent(1) asks
// them for it.
package accounts

import (
	"context"
	"errors"
	"fmt"
	"os/user"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Databases of getent(1).
const (
	Passwd     = "passwd"     // by name or number: NAME:…:UID:GID:…
	Group      = "group"      // by name or number: NAME:…:GID:…
	Initgroups = "initgroups" // by the name of a user: NAME GID GID …
)

// Bounds of what is asked of the name service.
const (
	wait     = 3 * time.Second  // for an answer: behind it a server may be far away, or down
	known    = time.Minute      // how long an answer counts
	unknown  = 10 * time.Second // the same where there was none
	maxKnown = 4096             // answers that are kept
)

// ErrUnknown is in the chain of errors about a user or group that there is not.
var ErrUnknown = errors.New("not known on this node")

// Directory answers who somebody is. The zero Directory, and nil, know the files alone.
type Directory struct {
	// Ask returns the line that getent(1) prints, without its end; "" = there is none.
	Ask func(ctx context.Context, database, key string) (string, error)

	mu   sync.Mutex // guards what follows
	kept map[[2]string]answer
}

type answer struct {
	line  string
	err   error
	until time.Time
}

// A User is known by name and number.
type User struct {
	Name     string
	UID, GID uint32
}

// User finds a user by name or number.
func (d *Directory) User(key string) (User, error) {
	u, err := user.LookupId(key) // only numbers have one
	if err != nil {
		u, err = user.Lookup(key)
	}
	if err == nil {
		return userOf(u.Username, u.Uid, u.Gid)
	}
	fields, err := d.fields(Passwd, key, 4)
	if err != nil {
		return User{}, fmt.Errorf("user %s: %w", key, err)
	}
	return userOf(fields[0], fields[2], fields[3])
}

func userOf(name, uid, gid string) (User, error) {
	u, err1 := number(uid)
	g, err2 := number(gid)
	return User{name, u, g}, errors.Join(err1, err2)
}

// Group finds the name and number of a group by either.
func (d *Directory) Group(key string) (name string, gid uint32, err error) {
	g, err := user.LookupGroupId(key)
	if err != nil {
		g, err = user.LookupGroup(key)
	}
	if err == nil {
		gid, err = number(g.Gid)
		return g.Name, gid, err
	}
	fields, err := d.fields(Group, key, 3)
	if err != nil {
		return "", 0, fmt.Errorf("group %s: %w", key, err)
	}
	gid, err = number(fields[2])
	return fields[0], gid, err
}

// GroupsOf lists the groups of a user whom User has found.
func (d *Directory) GroupsOf(u User) []uint32 {
	list := []uint32{u.GID}
	add := func(texts []string) {
		for _, text := range texts {
			if gid, err := number(text); err == nil {
				list = append(list, gid)
			}
		}
	}
	if local, err := user.Lookup(u.Name); err == nil {
		ids, _ := local.GroupIds()
		add(ids)
	}
	if line, err := d.line(Initgroups, u.Name); err == nil {
		rest, _ := strings.CutPrefix(line, u.Name) // names of other domains may have blanks
		add(strings.Fields(rest))
	}
	return list
}

func number(text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	return uint32(n), err
}

func (d *Directory) fields(database, key string, least int) ([]string, error) {
	line, err := d.line(database, key)
	if err != nil {
		return nil, err
	}
	fields := strings.Split(line, ":")
	if len(fields) < least {
		return nil, fmt.Errorf("getent %s answers %.100q", database, line)
	}
	return fields, nil
}

// line asks the name service, or remembers what it said.
func (d *Directory) line(database, key string) (string, error) {
	if d == nil || d.Ask == nil || key == "" {
		return "", ErrUnknown
	}
	at := [2]string{database, key}
	d.mu.Lock()
	a, has := d.kept[at]
	d.mu.Unlock()
	now := time.Now()
	if has && now.Before(a.until) {
		return a.line, a.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	a.line, a.err = d.Ask(ctx, database, key)
	a.until = now.Add(known)
	if a.err == nil && a.line == "" {
		a.err = ErrUnknown
	}
	if a.err != nil {
		a.until = now.Add(unknown)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.kept == nil || len(d.kept) >= maxKnown {
		d.kept = map[[2]string]answer{}
	}
	d.kept[at] = a
	return a.line, a.err
}
