package backup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// What a killed backup has left is removed after a day, and not while another one may be writing it.
func TestDropUnfinished(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), time.Now()
	for name, age := range map[string]time.Duration{".backup-1": 25 * time.Hour, ".backup-2": time.Hour, "web.age": 99 * time.Hour} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, now, now.Add(-age))); err != nil {
			t.Fatal(err)
		}
	}
	dropUnfinished(dir, now)
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 2 || left[0].Name() != ".backup-2" {
		t.Errorf("left are %v, %v", left, err)
	}
}

// Backups without the data of a service do not push out those that have them; those of a service that is gone do not stay.
func TestDropOld(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	name := func(day int) string { return Name("web", time.Date(2026, 3, day, 0, 0, 0, 0, time.UTC)) }
	for day, resource := range []string{"gone", "db", "db", "db", "", "", ""} {
		for _, file := range []string{name(day + 1), dataFile(name(day+1), resource)} {
			if err := os.WriteFile(filepath.Join(dir, strings.Replace(file, "..data", "", 1)), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := dropOld(dir, name(7), 2, []string{"db"}); err != nil {
		t.Fatal(err)
	}
	var days []int
	list, err := InFolder(dir)
	for _, b := range list {
		days = append(days, b.Time.Day())
	}
	if data, _ := filepath.Glob(filepath.Join(dir, "*"+dataSuffix)); err != nil || !slices.Equal(days, []int{3, 4, 6, 7}) || len(data) != 2 {
		t.Errorf("left are the days %v with %v, %v", days, data, err)
	}
}
