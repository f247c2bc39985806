"""A small data-parallel job. Each node keeps its own checkpoint, and all ranks continue from the newest one."""

import datetime
import os
import time
from typing import Any

import report
import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel

BUG = os.environ.get("BUG")
CHECKPOINT = "checkpoint.pt"
STEPS_PER_CHECKPOINT = 3
BATCH_SIZE = 8
# Computing takes no simulated time, so sleeps stand for the work on a large model.
STEP_SECONDS = 0.25
CHECKPOINT_SECONDS = 0.25

State = dict[str, Any]


def save(state: State) -> None:
    path = CHECKPOINT if BUG == "writes-in-place" else CHECKPOINT + ".new"
    with open(path, "wb") as file:
        time.sleep(CHECKPOINT_SECONDS)
        torch.save(state, file)
        file.flush()
        if BUG != "renames-without-sync":
            os.fsync(file.fileno())
    os.rename(path, CHECKPOINT)
    folder = os.open(".", os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def load_newest(initial: State) -> State:
    own = initial
    if os.path.exists(CHECKPOINT) and BUG != "starts-over":
        with report.loading(CHECKPOINT):
            own = torch.load(CHECKPOINT)
    if BUG == "loads-own-checkpoint":
        return own
    # A node may have failed while the others saved a step, so the checkpoints can differ.
    states = [own] * dist.get_world_size()
    dist.all_gather_object(states, own)
    return max(states, key=lambda state: state["step"])


def main() -> None:
    # With the default timeout, a collective waits 30 minutes for a node that has lost power.
    dist.init_process_group("gloo", timeout=datetime.timedelta(seconds=5))
    torch.manual_seed(0)
    inputs = torch.randn(1000, 4)
    targets = inputs.sum(dim=1, keepdim=True).sin()
    model = torch.nn.Sequential(
        torch.nn.Linear(4, 8), torch.nn.Tanh(), torch.nn.Linear(8, 1)
    )
    optimizer = torch.optim.SGD(model.parameters(), lr=0.05, momentum=0.9)
    sampler = torch.Generator().manual_seed(0)

    def current_state(step: int) -> State:
        return {
            "step": step,
            "model": model.state_dict(),
            "optimizer": optimizer.state_dict(),
            "sampler": sampler.get_state(),
        }

    state = load_newest(current_state(0))
    step = state["step"]
    model.load_state_dict(state["model"])
    if BUG != "forgets-optimizer":
        optimizer.load_state_dict(state["optimizer"])
    if BUG != "forgets-sampler":
        sampler.set_state(state["sampler"])
    report.continues(step)

    # Without this option, the first step of each start adds the gradients of three or more ranks in another order.
    parallel_model = DistributedDataParallel(model, find_unused_parameters=True)
    while True:
        step += 1
        shape = (dist.get_world_size(), BATCH_SIZE)
        batches = torch.randint(len(inputs), shape, generator=sampler)
        batch = batches[dist.get_rank()]
        time.sleep(STEP_SECONDS)
        optimizer.zero_grad()
        outputs = parallel_model(inputs[batch])
        torch.nn.functional.mse_loss(outputs, targets[batch]).backward()
        optimizer.step()
        report.trained(step, batch, model)
        if BUG == "hangs-after-restart" and 0 < state["step"] <= step - 5:
            time.sleep(3600)
        if step % STEPS_PER_CHECKPOINT == 0:
            save(current_state(step))


main()
