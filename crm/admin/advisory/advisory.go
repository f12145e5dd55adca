// Package advisory looks up modules in a copy of the Go vulnerability database: files in the OSV format, one for each entry
// (doc/format.md and internal/osv of golang.org/x/vulndb). It goes by versions alone, and does not ask whether the faulty code is
// used. govulncheck does the same for the source, and needs Go and net/http, which nodes and crm do not have.
package advisory

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"
)

// Stdlib is the module under which the database has Go's standard library.
const Stdlib = "stdlib"

// Database is what is known about vulnerabilities.
type Database struct {
	Entries int
	Time    time.Time // of its newest entry; zero = not known
	modules map[string][]span
}

// Finding is a vulnerability that a version of a module has.
type Finding struct {
	ID      string   `json:"id"`
	Aliases []string `json:"aliases,omitempty"`
	Summary string   `json:"summary"`
	Module  string   `json:"module"`
	Version string   `json:"version"`
	Fixed   string   `json:"fixed,omitempty"` // "" = there is no fix
}

// span are the versions from one up to Fixed.
type span struct {
	Finding
	from string
}

type entry struct {
	ID, Summary string
	Aliases     []string
	Modified    time.Time
	Withdrawn   *time.Time
	Affected    []struct {
		Package struct{ Name string }
		Ranges  []struct {
			Events []struct{ Introduced, Fixed string } // in the order of their versions
		}
	}
}

// Read reads an unpacked vulndb.zip, the module golang.org/x/vulndb, or a folder of entries. One without entries is an error, as is
// an entry that cannot be read: either would look like good news.
func Read(dir fs.FS) (*Database, error) {
	db := &Database{modules: map[string][]span{}}
	for _, pattern := range []string{"GO-*.json", "ID/GO-*.json", "data/osv/GO-*.json"} {
		names, _ := fs.Glob(dir, pattern) // the patterns are right
		for _, name := range names {
			data, err := fs.ReadFile(dir, name)
			if err != nil {
				return nil, err
			}
			var e entry
			if json.Unmarshal(data, &e) != nil || e.ID == "" {
				return nil, fmt.Errorf("%s is damaged", name)
			}
			db.add(&e)
		}
	}
	if db.Entries == 0 {
		return nil, fmt.Errorf("no entry GO-*.json is there")
	}
	return db, nil
}

func (db *Database) add(e *entry) {
	if db.Entries++; e.Modified.After(db.Time) {
		db.Time = e.Modified
	}
	if e.Withdrawn != nil {
		return
	}
	for _, a := range e.Affected {
		for _, r := range a.Ranges {
			var spans []span
			for _, event := range r.Events {
				if event.Introduced != "" {
					spans = append(spans, span{Finding{ID: e.ID, Aliases: e.Aliases, Summary: e.Summary, Module: a.Package.Name}, "v" + event.Introduced})
				} else if event.Fixed != "" && len(spans) > 0 {
					spans[len(spans)-1].Fixed = "v" + event.Fixed
				}
			}
			db.modules[a.Package.Name] = append(db.modules[a.Package.Name], spans...)
		}
	}
}

// Find lists the vulnerabilities of a version; that of Stdlib is written as Go does, "go1.26.8". A version that cannot be read counts as the oldest.
func (db *Database) Find(module, version string) (list []Finding) {
	if module == Stdlib {
		version, _, _ = strings.Cut(strings.ReplaceAll(version, "-", " "), " ") // experiments and vendors' marks follow
		version = strings.NewReplacer("go", "v", "rc", ".0-rc.").Replace(version)
	}
	for _, s := range db.modules[module] {
		begun := s.from == "v0" || semver.Compare(version, s.from) >= 0 // "0" is also before v0.0.0-20260101…
		if begun && (s.Fixed == "" || semver.Compare(version, s.Fixed) < 0) && !slices.ContainsFunc(list, func(f Finding) bool { return f.ID == s.ID }) {
			s.Version = version
			list = append(list, s.Finding)
		}
	}
	return list
}
