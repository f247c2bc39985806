package main

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"log"
	"math"
	"os"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

const (
	folder  = "/data"
	logPath = folder + "/log"
	newPath = folder + "/log.new"
	// The number of records after which the file is written anew, without the outdated ones. It is low, so that short
	// runs test it.
	rewriteAfter = 30
	// Each record begins with its checksum and its length. Its content is a raftpb.Message, which has room for the term,
	// the vote (in From) and entries.
	headerBytes = 8
)

// mistake names a classic mistake with files, to show that the simulator finds it. It is empty for the correct node.
var mistake = os.Getenv("MISTAKE")

// store keeps the log and the vote in a file, and a copy of them in memory.
type store struct {
	memory *raft.MemoryStorage
	file   *os.File
	state  raftpb.HardState
	count  int
}

func openStore(nodeCount int) *store {
	s := &store{memory: raft.NewMemoryStorage(), state: raftpb.HardState{Term: 1, Commit: 1}}
	founding := raftpb.SnapshotMetadata{Index: 1, Term: 1}
	for id := range uint64(nodeCount) {
		founding.ConfState.Voters = append(founding.ConfState.Voters, id+1)
	}
	must(s.memory.ApplySnapshot(raftpb.Snapshot{Metadata: founding}))
	content, err := os.ReadFile(logPath)
	if !errors.Is(err, fs.ErrNotExist) {
		must(err)
	}
	whole := s.load(content)
	must(s.memory.SetHardState(s.state))
	s.file, err = os.OpenFile(logPath, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(err)
	if whole < len(content) {
		log.Printf("the last %d bytes of the log are torn", len(content)-whole)
		if mistake == "torn-record-is-fatal" {
			os.Exit(1)
		}
		if mistake != "append-after-torn-record" {
			must(s.file.Truncate(int64(whole)))
		}
	}
	// After a crash, what was read may still be only in the page cache.
	must(s.file.Sync())
	syncFolder()
	return s
}

// load reads records up to the first one that is torn, and returns their length.
func (s *store) load(content []byte) (whole int) {
	for rest := content; len(rest) >= headerBytes; rest = content[whole:] {
		end := headerBytes + int(binary.BigEndian.Uint32(rest[4:]))
		if end > len(rest) || binary.BigEndian.Uint32(rest) != crc32.ChecksumIEEE(rest[4:end]) {
			break
		}
		var record raftpb.Message
		must(record.Unmarshal(rest[headerBytes:end]))
		must(s.memory.Append(record.Entries))
		s.state.Term, s.state.Vote = record.Term, record.From
		whole += end
		s.count++
	}
	return whole
}

func (s *store) write(entries []raftpb.Entry) {
	content, err := (&raftpb.Message{Term: s.state.Term, From: s.state.Vote, Entries: entries}).Marshal()
	must(err)
	record := append(binary.BigEndian.AppendUint32(make([]byte, 4), uint32(len(content))), content...)
	binary.BigEndian.PutUint32(record, crc32.ChecksumIEEE(record[4:]))
	_, err = s.file.Write(record)
	must(err)
	s.count++
}

// save returns once the entries and the vote are durable. The index of the last commit need not be.
func (s *store) save(ready raft.Ready) {
	if !raft.IsEmptyHardState(ready.HardState) {
		s.state = ready.HardState
	}
	must(s.memory.Append(ready.Entries))
	if !ready.MustSync {
		return
	}
	s.write(ready.Entries)
	if mistake != "no-fsync" {
		must(s.file.Sync())
	}
	if s.count > rewriteAfter {
		s.rewrite()
	}
}

func (s *store) rewrite() {
	last, err := s.memory.LastIndex()
	must(err)
	var entries []raftpb.Entry
	if last > 1 {
		entries, err = s.memory.Entries(2, last+1, math.MaxUint64)
		must(err)
	}
	must(s.file.Close())
	s.file, err = os.Create(newPath)
	must(err)
	s.count = 0
	s.write(entries)
	if mistake != "rename-without-fsync" {
		must(s.file.Sync())
	}
	must(os.Rename(newPath, logPath))
	syncFolder()
}

func syncFolder() {
	if mistake == "no-directory-sync" {
		return
	}
	file, err := os.Open(folder)
	must(err)
	must(file.Sync())
	must(file.Close())
}
