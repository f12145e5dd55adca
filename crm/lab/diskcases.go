package lab

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
)

var diskCases = []labCase{
	{name: "fsync-error", help: "the disk of a machine that does not lead answers a sync with an error", run: syncError, least: 3, needs: "strace"},
	{name: "torn-log", help: "the end of a machine's log is cut off while it is down, at several lengths", run: tornLog, least: 3},
	{name: "flipped-log", help: "a bit of a machine's log is changed while it is down, at several places", run: flippedLog, long: true, least: 3},
	{name: "wiped-disk", help: "the state of a machine is deleted while it is down; it joins anew", run: wipedDisk, long: true, least: 3},
	{name: "old-copies", help: "the state folders of the leader and of a majority come back from older copies, before the others", run: oldCopies, long: true, least: 2},
	{name: "disk-full", help: "the disk of a machine is full for a while", run: diskFull, long: true, least: 3, disks: true, needs: "mkfs.ext4"},
	{name: "slow-disk", help: "each sync of the machine that leads takes 50 ms", run: slowDisk, long: true, least: 3, needs: "strace"},
	{name: "disk-hang", help: "the disk of the machine that leads does not answer any more", run: diskHang, long: true, least: 3, disks: true, needs: "mkfs.ext4"},
}

// syncError wants a node process that ends at once with the cause: what the disk has is not known from then on. The next one goes on.
func syncError(t *trial) error {
	m, _, err := t.victim(false)
	if err != nil {
		return err
	}
	h, err := m.powered()
	if err != nil {
		return err
	}
	before, at := h.daemon(true), mono()
	end, err := t.inject(m, "error=EIO")
	if err != nil {
		return err
	}
	defer end()
	if err := t.poll(t.ctx, 10*time.Second, "the node process to end", func() error {
		if slices.Equal(h.daemon(true), before) {
			return errors.New("it goes on after a failed sync")
		}
		return nil
	}); err != nil {
		return err
	}
	t.figure("ended after", time.Duration(mono()-at).Seconds(), "s")
	if err := t.said(m, "input/output error"); err != nil {
		return err
	}
	if err := t.sleep(2*t.profile.dead + time.Second); err != nil {
		return err
	}
	return t.waitAll(20 * time.Second)
}

// said wants a text in the log of a machine's daemon.
func (t *trial) said(m *machine, text string) error {
	data, err := os.ReadFile(filepath.Join(t.dir, m.name+".log"))
	if err == nil && !strings.Contains(string(data), text) {
		err = fmt.Errorf("the log of %s does not say %q", m.name, text)
	}
	return err
}

// damages is how many ways of damage a case tries; crm/store/raftlog has hundreds, without the cluster around.
const damages = 6

// damaged changes the log of a machine that is down in several ways. Each time it must either take part again, or refuse with the reason; in
// that case it gets its own file back.
func (t *trial) damaged(change func(data []byte, random *rand.Rand) []byte) error {
	m, _, err := t.victim(false)
	if err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(t.seed, 0xd15c))
	file := filepath.Join(m.state(), "node", "raft", "log.db")
	refused := 0
	for range damages {
		if err := t.leave(m); err != nil {
			return err
		}
		whole, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if err := os.WriteFile(file, change(slices.Clone(whole), random), 0o600); err != nil {
			return err
		}
		log, err := os.Stat(filepath.Join(t.dir, m.name+".log"))
		if err != nil {
			return err
		}
		if err := t.start(m); err != nil {
			return err
		}
		why := ""
		if err := t.poll(t.ctx, 20*time.Second, m.name+" to take part or to refuse", func() error {
			if why, err = t.refusal(m, log.Size()); err != nil || why != "" {
				return err
			}
			return t.takesPart(m)
		}); err != nil {
			return err
		}
		if why == "" {
			continue
		}
		refused++
		if err := t.powerCut(m); err != nil {
			return err
		}
		if err := os.WriteFile(file, whole, 0o600); err != nil {
			return err
		}
		if err := t.on(m); err != nil {
			return err
		}
		if err := t.waitAll(20 * time.Second); err != nil {
			return err
		}
	}
	t.figure("refused", float64(refused), fmt.Sprintf("of %d", damages))
	return t.waitAll(20 * time.Second)
}

// refusal is what the daemon of a machine said about a damaged log since its own log had that size.
func (t *trial) refusal(m *machine, since int64) (string, error) {
	data, err := os.ReadFile(filepath.Join(t.dir, m.name+".log"))
	if err != nil {
		return "", err
	}
	for _, line := range strings.Split(string(data[since:]), "\n") {
		if strings.Contains(line, "raft log is damaged") {
			return line, nil
		}
	}
	return "", nil
}

// takesPart fails while a machine is not online or not at the newest state.
func (t *trial) takesPart(m *machine) error {
	s, err := t.state(t.ctx)
	if err != nil {
		return err
	}
	if member := s.Member(m.name); member == nil || !member.Online {
		return errors.New("it is not online")
	}
	l, err := m.local(t.ctx)
	if err != nil {
		return err
	}
	if !l.Quorate || l.Applied < s.Index {
		return errors.New("it is behind")
	}
	return nil
}

func tornLog(t *trial) error {
	return t.damaged(func(data []byte, random *rand.Rand) []byte { return data[:random.IntN(len(data))] })
}

func flippedLog(t *trial) error {
	return t.damaged(func(data []byte, random *rand.Rand) []byte {
		data[random.IntN(len(data))] ^= 1 << random.IntN(8)
		return data
	})
}

// wipedDisk wants a machine without its state to be nobody: it takes part again only after it was removed and has joined anew.
func wipedDisk(t *trial) error {
	m, _, err := t.victim(false)
	if err != nil {
		return err
	}
	if err := t.leave(m); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(m.state(), "node")); err != nil {
		return err
	}
	if err := t.start(m); err != nil {
		return err
	}
	if err := t.waitSocket(t.ctx, m); err != nil {
		return err
	}
	if err := t.sleep(2*t.profile.dead + 2*time.Second); err != nil {
		return err
	}
	var l *api.Local
	if l, err = m.local(t.ctx); err != nil {
		return err
	}
	if l.RaftID != 0 || l.Quorate {
		return fmt.Errorf("%s takes part without its state, under raft id %d", m.name, l.RaftID)
	}
	if err := t.replace(m); err != nil {
		return err
	}
	return t.waitAll(20 * time.Second)
}

func diskFull(t *trial) error {
	m, _, err := t.victim(false)
	if err != nil {
		return err
	}
	free, err := m.fill()
	if err != nil {
		return err
	}
	if err := t.write(Record{Kind: KindFault, Node: m.name, Detail: "disk full"}); err != nil {
		return err
	}
	if err := t.sleep(t.hold); err != nil {
		return err
	}
	if err := t.waitHeld(10*time.Second, nil); err != nil {
		return err
	}
	at := mono()
	if err := free(); err != nil {
		return err
	}
	if err := t.waitAll(20 * time.Second); err != nil {
		return err
	}
	t.figure("back after", time.Duration(mono()-at).Seconds(), "s")
	return nil
}

func slowDisk(t *trial) error {
	l, err := t.leader(t.ctx)
	if err != nil {
		return err
	}
	at := mono()
	end, err := t.inject(l, "delay_enter=50000")
	if err != nil {
		return err
	}
	err = t.sleep(t.hold)
	if err := errors.Join(err, end()); err != nil {
		return err
	}
	if now, err := t.leader(t.ctx); err != nil {
		return err
	} else if now != l {
		t.note("leadership moved from %s to %s", l.name, now.name)
	}
	return t.noFencingSince(at)
}

// diskHang wants what the machine runs elsewhere, although it hears and is heard: it can neither lead nor say what it does.
func diskHang(t *trial) error {
	return t.lose(true, t.recoveryLimit()+12*time.Second, func(m *machine) error {
		return errors.Join(t.write(Record{Kind: KindFault, Node: m.name, Detail: "the disk hangs"}), m.freeze())
	}, nil)
}

// oldCopies wants that a majority of old copies changes nothing until those are there that know more; the clients' history shows that nothing was lost.
func oldCopies(t *trial) error {
	l, err := t.leader(t.ctx)
	if err != nil {
		return err
	}
	ring := slices.Concat(t.nodes[l.index:], t.nodes[:l.index])
	old := ring[:(len(ring)+1)/2]
	all := func(list []*machine, do func(m *machine) error) (err error) {
		for _, m := range list {
			err = errors.Join(err, do(m))
		}
		return err
	}
	folder := func(m *machine) string { return filepath.Join(m.state(), "node") }
	if err := errors.Join(all(ring, t.powerCut), all(old, func(m *machine) error { return run("cp", "-a", folder(m), folder(m)+".copy") }),
		all(ring, t.on), t.waitHeld(30*time.Second, nil), t.waitAll(20*time.Second), t.sleep(3*time.Second)); err != nil {
		return err
	}
	if err := errors.Join(all(ring, t.powerCut), all(old, func(m *machine) error {
		return errors.Join(os.RemoveAll(folder(m)), os.Rename(folder(m)+".copy", folder(m)), t.on(m))
	})); err != nil {
		return err
	}
	at := mono()
	if err := errors.Join(t.sleep(t.hold), t.undisturbed(at)); err != nil {
		return err
	}
	return errors.Join(all(ring, t.on), t.waitHeld(30*time.Second, nil), t.waitAll(20*time.Second))
}
