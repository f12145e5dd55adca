package advisory

import (
	"testing"
	"testing/fstest"
)

func TestFind(t *testing.T) {
	dir := fstest.MapFS{
		"ID/GO-1.json": {Data: []byte(`{"id":"A","modified":"2026-03-01T00:00:00Z","affected":[{"package":{"name":"stdlib"},"ranges":[{"events":[{"introduced":"0"},{"fixed":"1.25.9"},{"introduced":"1.26.0-0"},{"fixed":"1.26.10"}]}]}]}`)},
		"ID/GO-2.json": {Data: []byte(`{"id":"B","affected":[{"package":{"name":"m"},"ranges":[{"events":[{"introduced":"0"}]}]}]}`)},
		"ID/GO-3.json": {Data: []byte(`{"id":"C","withdrawn":"2026-01-01T00:00:00Z","affected":[{"package":{"name":"m"},"ranges":[{"events":[{"introduced":"0"}]}]}]}`)},
	}
	db, err := Read(dir)
	if err != nil || db.Entries != 3 || db.Time.Month() != 3 {
		t.Fatalf("Read() = %+v, %v", db, err)
	}
	for _, c := range [][3]string{{Stdlib, "go1.25.8", "Av1.25.9"}, {Stdlib, "go1.25.9", ""}, {Stdlib, "go1.26rc1", "Av1.26.10"}, {Stdlib, "go1.26.9", "Av1.26.10"},
		{Stdlib, "go1.26.10-X:boringcrypto", ""}, {"m", "v0.0.0-20200101000000-abcdefabcdef", "B"}, {"other", "v1.0.0", ""}} {
		got := ""
		for _, f := range db.Find(c[0], c[1]) {
			got += f.ID + f.Fixed
		}
		if got != c[2] {
			t.Errorf("Find(%s, %s) = %q, want %q", c[0], c[1], got, c[2])
		}
	}
	dir["ID/GO-2.json"].Data = []byte(`{"id":`)
	for _, bad := range []fstest.MapFS{dir, {}} {
		if _, err := Read(bad); err == nil {
			t.Error("a database that is damaged or empty was taken")
		}
	}
}
