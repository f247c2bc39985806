// A node for the workload "broadcast". It sends each neighbour the messages that the neighbour has not confirmed, until it
// does. So it survives partitions. It keeps its messages only in memory, so it fails with --durable.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"maps"
	"os"
	"slices"
	"time"
)

type line struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body body   `json:"body"`
}

type body struct {
	Type      string              `json:"type"`
	MsgID     int                 `json:"msg_id,omitempty"`
	InReplyTo int                 `json:"in_reply_to,omitempty"`
	NodeID    string              `json:"node_id,omitempty"`
	Topology  map[string][]string `json:"topology,omitempty"`
	Message   int                 `json:"message,omitempty"`
	Messages  []int               `json:"messages,omitzero"`
}

type node struct {
	id    string
	known map[int]bool
	// The messages that each neighbour has not confirmed.
	unconfirmed map[string]map[int]bool
}

func (n *node) send(to string, content body) {
	if err := json.NewEncoder(os.Stdout).Encode(line{n.id, to, content}); err != nil {
		log.Fatal(err)
	}
}

func (n *node) learn(message int) {
	if !n.known[message] {
		log.Printf("learned %d", message)
		n.known[message] = true
		for _, messages := range n.unconfirmed {
			messages[message] = true
		}
	}
}

func (n *node) handle(in line) {
	reply := body{Type: in.Body.Type + "_ok", InReplyTo: in.Body.MsgID}
	switch in.Body.Type {
	case "init":
		n.id = in.Body.NodeID
	case "topology":
		for _, neighbour := range in.Body.Topology[n.id] {
			n.unconfirmed[neighbour] = map[int]bool{}
		}
	case "broadcast":
		n.learn(in.Body.Message)
	case "read":
		reply.Messages = append([]int{}, slices.Sorted(maps.Keys(n.known))...)
	case "gossip":
		for _, message := range in.Body.Messages {
			n.learn(message)
			delete(n.unconfirmed[in.Src], message)
		}
		reply.Messages = in.Body.Messages
	case "gossip_ok":
		for _, message := range in.Body.Messages {
			delete(n.unconfirmed[in.Src], message)
		}
		return
	}
	n.send(in.Src, reply)
}

func (n *node) gossip() {
	for neighbour, messages := range n.unconfirmed {
		if len(messages) > 0 {
			n.send(neighbour, body{Type: "gossip", Messages: slices.Sorted(maps.Keys(messages))})
		}
	}
}

func main() {
	log.SetFlags(0)
	lines := make(chan line)
	go func() {
		for input := json.NewDecoder(bufio.NewReader(os.Stdin)); ; {
			var in line
			if err := input.Decode(&in); err != nil {
				log.Fatal(err)
			}
			lines <- in
		}
	}()
	n := node{known: map[int]bool{}, unconfirmed: map[string]map[int]bool{}}
	for ticks := time.Tick(200 * time.Millisecond); ; {
		select {
		case in := <-lines:
			n.handle(in)
		case <-ticks:
			n.gossip()
		}
	}
}
