// A node for the workload "lin-kv", on etcd's raft library 3.4. Every request, even a read, goes through the log.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"os"
	"slices"
	"time"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

const tick = 50 * time.Millisecond

type line struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body body   `json:"body"`
}

type body struct {
	Type      string   `json:"type"`
	MsgID     int      `json:"msg_id,omitempty"`
	InReplyTo int      `json:"in_reply_to,omitempty"`
	NodeID    string   `json:"node_id,omitempty"`
	NodeIDs   []string `json:"node_ids,omitempty"`
	Key       int      `json:"key,omitempty"`
	Value     int      `json:"value,omitempty"`
	From      int      `json:"from,omitempty"`
	To        int      `json:"to,omitempty"`
	Code      int      `json:"code,omitempty"`
	Raft      []byte   `json:"raft,omitempty"`
}

type call struct {
	client string
	id     int
}

type node struct {
	name string
	// The names of all nodes. The first has the raft id 1.
	names  []string
	raft   *raft.RawNode
	store  *store
	values map[int]int
	// The requests that this life of the node has received and not answered.
	waiting map[call]bool
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (n *node) send(to string, content body) {
	must(json.NewEncoder(os.Stdout).Encode(line{n.name, to, content}))
}

func start(init line) *node {
	n := &node{name: init.Body.NodeID, names: init.Body.NodeIDs, values: map[int]int{}, waiting: map[call]bool{}}
	n.store = openStore(len(n.names))
	var err error
	n.raft, err = raft.NewRawNode(&raft.Config{
		ID:              uint64(slices.Index(n.names, n.name) + 1),
		ElectionTick:    6,
		HeartbeatTick:   2,
		Storage:         n.store.memory,
		MaxSizePerMsg:   1 << 16,
		MaxInflightMsgs: 64,
		CheckQuorum:     true,
		PreVote:         true,
		Logger:          &raft.DefaultLogger{Logger: log.Default()},
	})
	must(err)
	n.send(init.Src, body{Type: "init_ok", InReplyTo: init.Body.MsgID})
	return n
}

func (n *node) handle(in line) {
	if in.Body.Raft != nil {
		var message raftpb.Message
		must(message.Unmarshal(in.Body.Raft))
		// An error means that the message is dropped, which raft allows.
		_ = n.raft.Step(message)
		return
	}
	request, err := json.Marshal(in)
	must(err)
	if n.raft.Propose(request) != nil {
		n.send(in.Src, body{Type: "error", Code: 11, InReplyTo: in.Body.MsgID})
		return
	}
	n.waiting[call{in.Src, in.Body.MsgID}] = true
}

func (n *node) apply(entry raftpb.Entry) {
	var in line
	must(json.Unmarshal(entry.Data, &in))
	request := in.Body
	reply := body{Type: request.Type + "_ok", InReplyTo: request.MsgID}
	switch value, exists := n.values[request.Key]; {
	case request.Type == "write":
		n.values[request.Key] = request.Value
	case !exists:
		reply.Type, reply.Code = "error", 20
	case request.Type == "read":
		reply.Value = value
	case value != request.From:
		reply.Type, reply.Code = "error", 22
	default:
		n.values[request.Key] = request.To
	}
	if id := (call{in.Src, request.MsgID}); n.waiting[id] {
		delete(n.waiting, id)
		n.send(in.Src, reply)
	}
}

// advance stores what raft has changed, and only then lets other nodes and clients know of it.
func (n *node) advance() {
	for n.raft.HasReady() {
		ready := n.raft.Ready()
		n.store.save(ready)
		for _, message := range ready.Messages {
			encoded, err := message.Marshal()
			must(err)
			n.send(n.names[message.To-1], body{Type: message.Type.String(), Raft: encoded})
		}
		for _, entry := range ready.CommittedEntries {
			if len(entry.Data) > 0 {
				n.apply(entry)
			}
		}
		n.raft.Advance(ready)
	}
}

func main() {
	log.SetFlags(0)
	lines := make(chan line)
	go func() {
		for input := json.NewDecoder(bufio.NewReader(os.Stdin)); ; {
			var in line
			must(input.Decode(&in))
			lines <- in
		}
	}()
	n := start(<-lines)
	for ticks := time.Tick(tick); ; n.advance() {
		select {
		case in := <-lines:
			n.handle(in)
		case <-ticks:
			n.raft.Tick()
		}
	}
}
