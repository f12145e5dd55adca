package audit

import (
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Patrol looks for breaks in the chain of a log, again and again. It reads only files that were touched since it looked last.
type Patrol struct {
	Dir string

	files map[string]stretch
	told  map[uint64]bool
}

// stretch is what a file has of the chain.
type stretch struct {
	changed unix.Timespec // ctime, which no program can set
	size    int64
	first   link
	next    link     // that the record behind its last one must have
	breaks  []uint64 // records that are not as they were written
}

// Look returns the breaks that it has not returned before.
func (p *Patrol) Look() (found []BadRecord, err error) {
	names, err := fileNames(p.Dir)
	if err != nil {
		return nil, err
	}
	if p.told == nil {
		p.told = map[uint64]bool{}
	}
	tell := func(name string, seq uint64) {
		if !p.told[seq] {
			p.told[seq] = true
			found = append(found, BadRecord{Seq: seq, File: name, Reason: "the chain is broken"})
		}
	}
	files := map[string]stretch{}
	for i, name := range names {
		s, err := p.stretch(name)
		if err != nil {
			return found, err
		}
		if files[name] = s; i > 0 && s.first.seq > 0 && files[names[i-1]].next != s.first {
			tell(names[i-1], files[names[i-1]].next.seq)
		}
		for _, seq := range s.breaks {
			tell(name, seq)
		}
	}
	p.files = files
	return found, nil
}

func (p *Patrol) stretch(name string) (stretch, error) {
	path := filepath.Join(p.Dir, name)
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return stretch{}, err
	}
	if s := p.files[name]; s.changed == st.Ctim && s.size == st.Size {
		return s, nil
	}
	s := stretch{changed: st.Ctim, size: st.Size}
	s.next.seq, _ = firstSeq(name)
	err := fileLinks(path, 0, func(l link, line []byte, _ int64) bool {
		if s.first.seq == 0 {
			s.first, s.next.prev = l, l.prev
		}
		if l != s.next {
			s.breaks = append(s.breaks, s.next.seq)
		}
		s.next = link{l.seq + 1, lineHash(line)}
		return true
	})
	return s, err
}
