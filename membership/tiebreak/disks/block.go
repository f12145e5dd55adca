package disks

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/quorate/quorate/membership/tiebreak"
)

// block is the state of one node in one round. The zero value is that of a node which has done nothing.
type block struct {
	round    uint64
	promised uint64 // the highest ballot that the node has begun
	accepted uint64 // the highest ballot in which it has proposed lineage and holder; 0 = none
	lineage  [16]byte
	holder   string
}

// A block on a disk; numbers are big-endian:
//
//	0    magic
//	8    UUID of the disk, so that a disk which was initialised again has no blocks
//	24   digest of the cluster's id
//	40   round, promised, accepted
//	64   digest of the lineage
//	80   holder, filled with zeros
//	208  CRC-32 of all that
const (
	magic     = "QTIEBRK1"
	blockSize = 80 + tiebreak.MaxHolder
)

func digest(text string) [16]byte {
	sum := sha256.Sum256([]byte(text))
	return [16]byte(sum[:16])
}

// contents are the blocks of one disk: those for claims, then those for tests.
type contents struct {
	uuid, cluster [16]byte
	blocks        [2 * Places]block
	marked        bool // some block is of this cluster
}

func (c *contents) encode(b *block) []byte {
	data := slices.Concat([]byte(magic), c.uuid[:], c.cluster[:])
	for _, n := range []uint64{b.round, b.promised, b.accepted} {
		data = binary.BigEndian.AppendUint64(data, n)
	}
	data = slices.Concat(data, b.lineage[:], []byte(b.holder), make([]byte, tiebreak.MaxHolder-len(b.holder)))
	return binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data))
}

// decode reads the block at a place. A sector that was never written as one is an empty block.
func (c *contents) decode(place int, data []byte) error {
	switch {
	case string(data[:8]) != magic || [16]byte(data[8:24]) != c.uuid:
		return nil
	case binary.BigEndian.Uint32(data[blockSize:]) != crc32.ChecksumIEEE(data[:blockSize]):
		return errors.New("a claim on it is damaged")
	case [16]byte(data[24:40]) != c.cluster:
		return errors.New("it is the tie-breaker of another cluster")
	}
	c.marked = true
	c.blocks[place] = block{round: binary.BigEndian.Uint64(data[40:]), promised: binary.BigEndian.Uint64(data[48:]), accepted: binary.BigEndian.Uint64(data[56:]),
		lineage: [16]byte(data[64:80]), holder: string(bytes.TrimRight(data[80:blockSize], "\x00"))}
	return nil
}
