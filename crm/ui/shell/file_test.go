package shell

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
)

// The saved input of a decision is looked at as it lies, and never overwritten.
func TestFile_Compressed(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	want := o.must("configure", "show")
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := z.Write([]byte(testCIB))
	if err := errors.Join(err, z.Close(), os.WriteFile(o.file, packed.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	if got := o.must("configure", "show"); got != want {
		t.Errorf("show:\n%s\nwant\n%s", got, want)
	}
	code, _, errs := o.crm("", "node", "standby", "n1")
	if after, _ := os.ReadFile(o.file); code == 0 || !strings.Contains(errs, "compressed") || !bytes.Equal(after, packed.Bytes()) {
		t.Errorf("a change: exit %d, %s", code, errs)
	}
}

// Commands that change one file or shadow at the same moment all have their effect.
func TestFile_WritersAtOnce(t *testing.T) {
	t.Parallel()
	const writers = 8
	o := newOffline(t)
	var group sync.WaitGroup
	for i := range writers {
		group.Go(func() {
			if code, _, errs := o.crm("", "node", "attribute", "n1", "set", fmt.Sprint("writer", i), "1"); code != 0 {
				t.Errorf("writer %d: %s", i, errs)
			}
		})
	}
	group.Wait()
	if got := o.must("configure", "show", "n1"); strings.Count(got, "writer") != writers {
		t.Errorf("after %d writers:\n%s", writers, got)
	}
}
