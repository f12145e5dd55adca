package simtest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

var hoursFlag = flag.Float64("hours", 0, "TestHours: simulate so many cluster-hours, on all cores")

// hoursVariable tells a child process its number and that of all.
const hoursVariable = "QUORATE_SIMTEST_HOURS"

// long is the configuration of a seed in long runs: an hour, and every third has two nodes.
func long(seed uint64) Config {
	cfg := usual(seed)
	cfg.Long, cfg.Lasting = time.Hour, true
	cfg.Nodes = sizes[seed%uint64(len(sizes))]
	return cfg
}

// sizes are the numbers of nodes of long runs, in turn. The usual sizes come more often.
var sizes = []int{2, 3, 5, 2, 3, 4, 2, 3, 6, 2, 3, 7, 2, 5, 8, 3, 9}

// TestHours runs seeds until they come to the wanted cluster-hours, in one process a core, and tells each minute how far it is. The first
// violation ends it, with the smallest schedule and the command that repeats it.
func TestHours(t *testing.T) {
	if *hoursFlag <= 0 {
		t.Skip("for a long simulation: make sim HOURS=N")
	}
	if v := os.Getenv(hoursVariable); v != "" {
		var index, of int
		if _, err := fmt.Sscanf(v, "%d/%d", &index, &of); err != nil {
			t.Fatalf("%s = %q: %v", hoursVariable, v, err)
		}
		hours(t, index, of)
		return
	}
	first := *fromFlag
	if first <= 1 {
		first = uint64(time.Now().Unix()) // other seeds each time
	}
	processes := runtime.NumCPU()
	fmt.Printf("simulating %g cluster-hours on %d cores, from seed %d on\n", *hoursFlag, processes, first)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	var mu sync.Mutex // guards commands and failed
	var commands []*exec.Cmd
	failed := false
	for i := range processes {
		cmd := exec.Command(self, "-test.run", "^TestHours$", "-test.timeout", "0", "-hours", strconv.FormatFloat(*hoursFlag, 'g', -1, 64), "-from", fmt.Sprint(first))
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d/%d", hoursVariable, i, processes))
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		commands = append(commands, cmd)
	}
	for i, cmd := range slices.Clone(commands) {
		group.Go(func() {
			err := cmd.Wait()
			mu.Lock()
			defer mu.Unlock()
			if err != nil && !failed {
				failed = true
				for j, other := range commands {
					if j != i {
						_ = other.Process.Kill() // its own children; one violation is enough to read
					}
				}
			}
		})
	}
	group.Wait()
	if failed {
		t.Error("an invariant broke: see above")
	}
}

// hours runs the part of one process.
func hours(t *testing.T, index, of int) {
	want := time.Duration(*hoursFlag * float64(time.Hour) / float64(of))
	began, told := time.Now(), time.Now()
	var done time.Duration
	seeds := 0
	for seed := *fromFlag + uint64(index); done < want; seed += uint64(of) {
		cfg := long(seed)
		r := simulate(t, cfg)
		if r.Err != nil {
			fmt.Printf("seed %d: %v; looking for the smallest schedule\n", seed, r.Err)
			fail(t, r, cfg)
			return
		}
		done += r.Virtual
		seeds++
		if time.Since(told) >= time.Minute || done >= want {
			told = time.Now()
			fmt.Printf("process %d: %.2f of %.2f cluster-hours, %d seeds, no violation, after %v\n",
				index+1, done.Hours(), want.Hours(), seeds, time.Since(began).Round(time.Second))
		}
	}
}
