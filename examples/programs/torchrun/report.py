"""The calls with which a training script tells `checker.py` what it does."""

import contextlib
import hashlib
import json
import os
import socket
import sys
from collections.abc import Iterable, Iterator

import torch

# Only the run without faults has this variable. That run writes its steps to files, and ends after so many steps.
REFERENCE_STEPS = int(os.environ.get("REFERENCE_STEPS", "0"))
RANK = int(os.environ["RANK"])

if REFERENCE_STEPS:
    # All ranks of that run are on one node, so each needs a folder of its own for its checkpoints.
    os.mkdir(f"rank-{RANK}")
    os.chdir(f"rank-{RANK}")


@contextlib.contextmanager
def loading(path: str) -> Iterator[None]:
    """Fails the test if the block cannot load a checkpoint. Otherwise torchrun would only restart the script for ever."""
    try:
        yield
    except Exception as error:
        size = os.path.getsize(path)
        print(f"error: {path} has {size} bytes, and cannot be loaded: {error!r}")
        raise


def continues(step: int) -> None:
    """Reports the last step that the loaded checkpoint contains, or 0. Call it before the first step of each start."""
    if not REFERENCE_STEPS:
        print(ask_checker({"event": "continues", "step": step}))


def trained(step: int, batch: torch.Tensor, model: torch.nn.Module) -> None:
    """Reports a step, counted from 1, after the optimizer has changed the weights."""
    event = {
        "event": "trained",
        "step": step,
        "batch": digest([batch]),
        "weights": digest(model.parameters()),
    }
    if not REFERENCE_STEPS:
        print(ask_checker(event))
        return
    with open("reference.jsonl", "a") as file:
        print(json.dumps(event), file=file)
    if step == REFERENCE_STEPS:
        torch.distributed.destroy_process_group()
        sys.exit()


def digest(tensors: Iterable[torch.Tensor]) -> str:
    values = [tensor.tolist() for tensor in tensors]
    return hashlib.sha256(repr(values).encode()).hexdigest()[:12]


def ask_checker(event: dict[str, object]) -> str:
    """Waits for the answer, so that the checker gets the events of all ranks in their true order."""
    with socket.create_connection(("checker-0", 7000)) as connection:
        connection.sendall(json.dumps({"rank": RANK, **event}).encode() + b"\n")
        return connection.makefile().readline().rstrip()
