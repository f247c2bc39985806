#!/usr/bin/python3
"""Hands the primary's role to the other node, as an operator does before maintenance."""

import json
import random
import time
from http.client import HTTPException
from urllib.request import urlopen

ATTEMPTS = 5
TIMEOUT_SECONDS = 10


def switch_over() -> None:
    url = f"http://{random.choice(['east-0', 'west-0'])}:8008"
    members = json.load(urlopen(f"{url}/cluster", timeout=TIMEOUT_SECONDS))["members"]
    leader = next(member["name"] for member in members if member["role"] == "leader")
    request = json.dumps({"leader": leader}).encode()
    print(
        urlopen(f"{url}/switchover", request, timeout=TIMEOUT_SECONDS).read().decode()
    )


# Patroni may refuse during faults. That is no failure, so the status is always 0.
for _ in range(ATTEMPTS):
    try:
        switch_over()
        break
    except (HTTPException, OSError, KeyError, StopIteration, ValueError) as failure:
        print(f"no switchover: {failure!r}", flush=True)
        time.sleep(1)
