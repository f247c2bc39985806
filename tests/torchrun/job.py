"""A training job with one rank, for `report.py` of the template `torchrun`. It replaces PyTorch, and a tensor is one number."""

import importlib
import json
import os
import sys
import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any


class Tensor:
    def __init__(self, value: int) -> None:
        self.value = value

    def detach(self, *_: object, **__: object) -> "Tensor":
        return self

    flatten = clone = view = numpy = detach

    def tobytes(self) -> bytes:
        return str(self.value).encode()


class Module:
    def parameters(self) -> list[Tensor]:
        return [Tensor(state["weight"])]

    def state_dict(self) -> dict[str, Tensor]:
        return {name: Tensor(state[name]) for name in ["weight", "buffer"]}


torch: Any = SimpleNamespace(Tensor=Tensor, uint8=None, contiguous_format=None)
torch.nn = SimpleNamespace(Module=Module)
torch.distributed = torch
torch.get_world_size = lambda: 1
torch.all_gather_object = torch.destroy_process_group = lambda *_: None
numpy: Any = SimpleNamespace(ndarray=Tensor, generic=Tensor)
sys.modules.update({"numpy": numpy, "torch": torch, "torch.distributed": torch})
report = importlib.import_module("report")

state = {"step": 0, "weight": 0, "momentum": 0, "buffer": 0, "scheduler": 0}
checkpoint = Path("checkpoint")
if checkpoint.exists():
    state = json.loads(checkpoint.read_text()) | {os.environ["FORGETS"]: 0}
report.continues(state["step"])
while True:
    time.sleep(0.25)
    for name in ["step", "momentum", "buffer", "scheduler"]:
        state[name] += 1
    state["weight"] += state["momentum"] + state["scheduler"] // 100
    report.trained(state["step"], Tensor(state["step"]), Module())
    if state["step"] % 32 == 0:
        Path("new").write_text(json.dumps(state))
        os.sync()
        os.rename("new", checkpoint)
        os.sync()
