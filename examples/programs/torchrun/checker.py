"""Compares each step of the job with a run without faults. Its answer to an event is the line that the rank prints."""

import json
import socketserver
import threading
from pathlib import Path
from typing import Any

Event = dict[str, Any]


class Checker:
    def __init__(self) -> None:
        # For each rank, the steps of the run without faults. Step 1 has the index 0.
        self.reference: dict[int, list[Event]] = {}
        for path in Path().glob("rank-*/reference.jsonl"):
            rank = int(path.parent.name.removeprefix("rank-"))
            lines = path.read_text().splitlines()
            self.reference[rank] = [json.loads(line) for line in lines]
        # For each rank, the step from which its last start continued, and the last step since then.
        self.starts: dict[int, int] = {}
        self.steps: dict[int, int] = {}
        self.last_step = 0

    def continues(self, rank: int, step: int) -> str:
        self.starts[rank] = step
        self.steps[rank] = step
        return f"rank {rank} continues from step {step}; lost steps: {max(self.last_step - step, 0)}"

    def trained(self, rank: int, event: Event) -> str:
        step = event["step"]
        start = self.starts[rank]
        steps = self.reference[rank]
        if step == start + 1 and len(set(self.starts.values())) > 1:
            starts = [f"rank {it} from step {at}" for it, at in self.starts.items()]
            return f"error: the ranks continue from different checkpoints: {', '.join(starts)}"
        if step != self.steps[rank] + 1:
            return (
                f"error: rank {rank} goes from step {self.steps[rank]} to step {step}"
            )
        if step > len(steps):
            return f"error: the run without faults has only {len(steps)} steps; raise REFERENCE_STEPS"
        if event["batch"] != steps[step - 1]["batch"]:
            return f"error: after continuing from step {start}, step {step} gets another batch than without faults"
        if event["weights"] != steps[step - 1]["weights"]:
            return f"error: after continuing from step {start}, step {step} gives other weights than without faults"
        self.steps[rank] = step
        self.last_step = step
        return f"rank {rank} has trained step {step}"


checker = Checker()
lock = threading.Lock()


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        line = self.rfile.readline()
        # The rank may have crashed before it sent its event.
        if not line.endswith(b"\n"):
            return
        event = json.loads(line)
        with lock:
            if event["event"] == "continues":
                answer = checker.continues(event["rank"], event["step"])
            else:
                answer = checker.trained(event["rank"], event)
        self.wfile.write(answer.encode() + b"\n")


socketserver.ThreadingTCPServer(("", 7000), Handler).serve_forever()
