"""A client of etcd for the workloads lin-kv, set and lock.

It reads a request from each line of its input, and prints the reply.
"""

import json
import random
import sys
from typing import Any

import etcd3
import grpc

Body = dict[str, Any]

TIMEOUT_SECONDS = 1

# Only the first of these errors leaves open whether the request has had an effect.
UNKNOWN_OUTCOME = 13
REFUSED = 11
MISSING_KEY = 20
OTHER_VALUE = 22


def error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


class Client:
    def __init__(self, hosts: list[str]) -> None:
        self.hosts = hosts
        self.owner = ""
        self.connect(random.choice(hosts))

    def connect(self, host: str) -> None:
        self.etcd = etcd3.client(host, timeout=TIMEOUT_SECONDS)

    def answer(self, request: Body) -> Body:
        # After the faults, reads ask for each server in turn.
        if request.get("server") in self.hosts:
            self.etcd.close()
            self.connect(request["server"])
        try:
            return self.perform(request)
        except (etcd3.Etcd3Exception, grpc.RpcError) as failure:
            self.etcd.close()
            self.connect(random.choice(self.hosts))
            # Even "unavailable" can follow a write that etcd commits later.
            return error(UNKNOWN_OUTCOME, type(failure).__name__)

    def perform(self, request: Body) -> Body:
        match request:
            case {"type": "read", "key": key}:
                value, _ = self.etcd.get(f"key/{key}")
                if value is None:
                    return error(MISSING_KEY, "the key does not exist")
                return {"type": "read_ok", "value": int(value)}
            case {"type": "write", "key": key, "value": value}:
                self.etcd.put(f"key/{key}", str(value))
                return {"type": "write_ok"}
            case {"type": "cas", "key": key, "from": old, "to": new}:
                return self.compare_and_set(f"key/{key}", str(old), str(new))
            case {"type": "add", "element": element}:
                self.etcd.put(f"set/{element}", str(element))
                return {"type": "add_ok"}
            case {"type": "read"}:
                elements = [int(value) for value, _ in self.etcd.get_prefix("set/")]
                return {"type": "read_ok", "value": elements}
            case {"type": "acquire", "lease_ms": lease_ms}:
                # The margin allows for a server whose clock runs fast.
                return self.acquire(seconds=round(lease_ms / 1000) + 1)
            case {"type": "release"}:
                return self.release()
        raise ValueError(f"this client does not know the request {request}")

    def compare_and_set(self, key: str, old: str, new: str) -> Body:
        steps = self.etcd.transactions
        is_set, results = self.etcd.transaction(
            compare=[steps.value(key) == old],
            success=[steps.put(key, new)],
            failure=[steps.get(key)],
        )
        if is_set:
            return {"type": "cas_ok"}
        if results[0]:
            return error(OTHER_VALUE, "the key has another value")
        return error(MISSING_KEY, "the key does not exist")

    def acquire(self, seconds: int) -> Body:
        lease = self.etcd.lease(seconds)
        self.owner = str(lease.id)
        steps = self.etcd.transactions
        is_acquired, results = self.etcd.transaction(
            compare=[steps.create("lock") == 0],
            success=[steps.put("lock", self.owner, lease=lease)],
            failure=[],
        )
        if not is_acquired:
            return error(REFUSED, "the lock is taken")
        return {"type": "acquire_ok", "token": results[0].response_put.header.revision}

    def release(self) -> Body:
        # The lease may have ended, and the lock may belong to another client by now.
        steps = self.etcd.transactions
        self.etcd.transaction(
            compare=[steps.value("lock") == self.owner],
            success=[steps.delete("lock")],
            failure=[],
        )
        return {"type": "release_ok"}


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        if request["type"] == "init":
            client = Client(request["servers"]["db"] + request["servers"].get("new", []))
            reply: Body = {"type": "init_ok"}
        else:
            reply = client.answer(request)
        reply["in_reply_to"] = request["msg_id"]
        envelope = {"src": message["dest"], "dest": message["src"], "body": reply}
        print(json.dumps(envelope), flush=True)


if __name__ == "__main__":
    main()
