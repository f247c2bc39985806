"""Compares each step of the job with a run without faults. Its answer to an event is the line that the rank prints."""

import json
import os
import socketserver
import threading
from pathlib import Path
from typing import Any

MAX_LOST_STEPS = int(os.environ["MAX_LOST_STEPS"])

Event = dict[str, Any]


class Checker:
    def __init__(self) -> None:
        # For each rank, the steps of the run without faults. Step 1 has the index 0.
        self.reference: dict[int, list[Event]] = {}
        for path in Path.home().glob("rank-*/reference.jsonl"):
            rank = int(path.parent.name.removeprefix("rank-"))
            lines = path.read_text().splitlines()
            self.reference[rank] = [json.loads(line) for line in lines]
        self.highest_steps = dict.fromkeys(self.reference, 0)

    def answer(self, event: Event) -> str:
        rank = event["rank"]
        if rank not in self.reference:
            return f"check failed: the run without faults has no rank {rank}; raise `--nproc-per-node`"
        if event["event"] == "continues":
            return self.continues(rank, event["start"])
        return self.trained(rank, event)

    def continues(self, rank: int, start: int) -> str:
        lost = max(self.highest_steps[rank] - start, 0)
        line = f"rank {rank} continues from step {start}; lost steps: {lost}"
        if lost > MAX_LOST_STEPS:
            return f"check failed: {line}, but MAX_LOST_STEPS is {MAX_LOST_STEPS}"
        return line

    def trained(self, rank: int, event: Event) -> str:
        step = event["step"]
        steps = self.reference[rank]
        if step > len(steps):
            return f"check failed: the run without faults has only {len(steps)} steps; raise REFERENCE_STEPS"
        failure = f"check failed: after continuing from step {event['start']}"
        if event["batch"] != steps[step - 1]["batch"]:
            return f"{failure}, step {step} gets another batch than without faults"
        if event["weights"] != steps[step - 1]["weights"]:
            return f"{failure}, step {step} gives other weights than without faults"
        # Only a new step counts as progress. Otherwise a job that restarts for ever would pass.
        if step <= self.highest_steps[rank]:
            return f"rank {rank} has repeated step {step}"
        self.highest_steps[rank] = step
        return f"rank {rank} has trained step {step}"


checker = Checker()
lock = threading.Lock()


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        line = self.rfile.readline()
        # The rank may have crashed before it sent its event.
        if not line.endswith(b"\n"):
            return
        with lock:
            answer = checker.answer(json.loads(line))
        self.wfile.write(answer.encode() + b"\n")


socketserver.ThreadingTCPServer(("", 7000), Handler).serve_forever()
