"""The calls with which a training script tells `checker.py` what it does.

Outside of a test, they do nothing.
"""

import contextlib
import hashlib
import json
import os
import socket
import sys
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import torch
import torch.distributed as dist

# Only the run without faults has this variable. That run writes its steps to files, and ends after so many steps.
REFERENCE_STEPS = int(os.environ.get("REFERENCE_STEPS", "0"))
# Only the runs with faults have this host name.
CHECKER = os.environ.get("CHECKER")
RANK = int(os.environ.get("RANK", "0"))

if REFERENCE_STEPS:
    # All ranks of that run are on one node, so each needs a folder of its own for its checkpoints.
    folder = Path.home() / f"rank-{RANK}"
    folder.mkdir(exist_ok=True)
    os.chdir(folder)

# The step from which this process has continued, and the last step since then.
start: int | None = None
last_step = 0


@contextlib.contextmanager
def loading(path: str) -> Iterator[None]:
    """Fails the test if the block raises an exception. Otherwise torchrun would only restart the script for ever."""
    try:
        yield
    except Exception as error:
        size = os.path.getsize(path) if os.path.exists(path) else 0
        fail(f"{path} has {size} bytes, and cannot be loaded: {error!r}")
        raise


def continues(step: int) -> None:
    """Reports the last step that the loaded checkpoint contains, or 0. All ranks must call it at each start."""
    global start, last_step
    start = step
    last_step = step
    if not CHECKER:
        return
    steps = [step] * dist.get_world_size()
    dist.all_gather_object(steps, step)
    if len(set(steps)) > 1:
        fail(f"the ranks continue from different checkpoints, of the steps {steps}")
    ask_checker({"event": "continues", "start": step})


def trained(step: int, batch: object, model: torch.nn.Module) -> None:
    """Reports a step, counted from 1, after the optimizer has changed the weights."""
    global last_step
    if not CHECKER and not REFERENCE_STEPS:
        return
    if start is None:
        fail(f"rank {RANK} has not called `report.continues` before its first step")
    elif step != last_step + 1:
        fail(f"rank {RANK} goes from step {last_step} to step {step}")
    last_step = step
    result = {
        "batch": digest(batch, is_batch=True),
        "weights": digest(list(model.parameters())),
        "state": digest(model.state_dict()),
    }
    if CHECKER:
        ask_checker({"event": "trained", "start": start, "step": step, **result})
        return
    with open("reference.jsonl", "a") as file:
        print(json.dumps(result), file=file)
    if step == REFERENCE_STEPS:
        dist.destroy_process_group()
        sys.exit()


def digest(value: object, is_batch: bool = False) -> str:
    """Hashes tensors, arrays and plain values, also in containers.

    The text of any other object may have its address. So it is left out of a state, and refused in a batch.
    """
    hashed = hashlib.sha256()
    if isinstance(value, torch.Tensor):
        # A slice with a step is not contiguous, so it cannot be viewed as bytes.
        flat = value.detach().flatten().clone(memory_format=torch.contiguous_format)
        hashed.update(flat.view(torch.uint8).numpy().tobytes())
    elif isinstance(value, (np.ndarray, np.generic)) and not value.dtype.hasobject:
        hashed.update(value.tobytes())
    elif isinstance(value, dict):
        hashed.update(
            " ".join(sorted(digest(item, is_batch) for item in value.items())).encode()
        )
    elif isinstance(value, (list, tuple, range, np.ndarray)):
        hashed.update(" ".join(digest(item, is_batch) for item in value).encode())
    elif value is None or isinstance(value, (int, float, str, bytes)):
        hashed.update(repr(value).encode())
    elif is_batch:
        fail(
            f"the batch has a {type(value).__name__}, which cannot be compared; pass its indices"
        )
    return hashed.hexdigest()[:12]


def fail(message: str) -> None:
    """Prints a line that `never_prints` in `programs.json` forbids."""
    if CHECKER:
        print(f"check failed: {message}")


def ask_checker(event: dict[str, object]) -> None:
    with socket.create_connection((CHECKER, 7000)) as connection:
        connection.sendall(json.dumps({"rank": RANK, **event}).encode() + b"\n")
        answer = connection.makefile().readline().rstrip()
    print(
        answer or "check failed: the checker has not answered; see its log", flush=True
    )
    if answer.startswith(f"rank {RANK} must exit"):
        # Unlike `sys.exit`, this gives the script no chance to save a checkpoint.
        os._exit(1)
