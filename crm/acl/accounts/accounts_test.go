package accounts

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// The name service of a company: what getent prints of it. Names of a domain may have blanks.
var company = map[[2]string]string{
	{Passwd, `corp\ann lee`}:                      `corp\ann lee:*:70001:70000:Ann Lee:/home/ann:/bin/bash`,
	{Passwd, "70001"}:                             `corp\ann lee:*:70001:70000:Ann Lee:/home/ann:/bin/bash`,
	{Group, "70002"}:                              `corp\cluster admins:*:70002:`,
	{Initgroups, `corp\ann lee`}:                  `corp\ann lee          70000 70002`,
	{Passwd, "broken"}:                            "broken:x",
	{Passwd, "a user whose number is no number "}: "x:*:many:1:::",
}

func TestDirectory(t *testing.T) {
	asked := 0
	down := false
	d := &Directory{Ask: func(_ context.Context, database, key string) (string, error) {
		asked++
		if down {
			return "", errors.New("no answer")
		}
		return company[[2]string{database, key}], nil
	}}
	ann := User{`corp\ann lee`, 70001, 70000}
	synctest.Test(t, func(t *testing.T) {
		for _, key := range []string{"70001", `corp\ann lee`} {
			if u, err := d.User(key); err != nil || u != ann {
				t.Errorf("User(%q) = %+v, %v", key, u, err)
			}
		}
		if name, gid, err := d.Group("70002"); err != nil || name != `corp\cluster admins` || gid != 70002 {
			t.Errorf("Group() = %q, %d, %v", name, gid, err)
		}
		if list := d.GroupsOf(ann); !slices.Equal(list, []uint32{70000, 70000, 70002}) {
			t.Errorf("GroupsOf() = %v", list)
		}
		for _, key := range []string{"nobody-is-called-so", "broken", "a user whose number is no number ", ""} {
			if u, err := d.User(key); err == nil {
				t.Errorf("User(%q) = %+v", key, u)
			}
		}
		// Answers count for a while, also where the service is gone; then nobody is known.
		before := asked
		down = true
		if u, err := d.User("70001"); err != nil || u != ann || asked != before {
			t.Errorf("User() = %+v, %v, asked %d times more", u, err, asked-before)
		}
		time.Sleep(known)
		if _, err := d.User("70001"); err == nil {
			t.Error("an old answer counts for ever")
		}
		down = false
		time.Sleep(unknown)
		if u, err := d.User("70001"); err != nil || u != ann {
			t.Errorf("User() = %+v, %v after the service came back", u, err)
		}
	})
	var none *Directory
	if u, err := none.User("0"); err != nil || u.Name != "root" {
		t.Errorf("User(0) = %+v, %v", u, err)
	}
	if _, err := none.User("70001"); !errors.Is(err, ErrUnknown) {
		t.Errorf("User() = %v, want %v", err, ErrUnknown)
	}
}
