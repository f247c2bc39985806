"""A client of etcd for the workloads lin-kv, set and lock.

It reads a request from each line of its input, and prints the reply. It uses etcd's API
for JSON, because a library for gRPC would take much of the time of each run.
"""

import json
import random
import sys
from base64 import b64decode, b64encode
from http.client import HTTPConnection, HTTPException
from typing import Any

Body = dict[str, Any]

TIMEOUT_SECONDS = 1

# Only the first of these errors leaves open whether the request has had an effect.
UNKNOWN_OUTCOME = 13
REFUSED = 11
MISSING_KEY = 20
OTHER_VALUE = 22


def error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


def encoded(text: object) -> str:
    return b64encode(str(text).encode()).decode()


def values_in(response: Body) -> list[int]:
    return [int(b64decode(pair["value"])) for pair in response.get("kvs", [])]


class Client:
    def __init__(self, hosts: list[str]) -> None:
        self.hosts = hosts
        self.owner = ""
        self.etcd = HTTPConnection(random.choice(hosts), 2379, timeout=TIMEOUT_SECONDS)

    def connect(self, host: str) -> None:
        self.etcd.close()
        self.etcd = HTTPConnection(host, 2379, timeout=TIMEOUT_SECONDS)

    def call(self, path: str, **fields: object) -> Any:
        self.etcd.request("POST", f"/v3/{path}", json.dumps(fields).encode())
        response = self.etcd.getresponse()
        text = response.read()
        if response.status != 200:
            raise HTTPException(text.decode())
        return json.loads(text)

    def answer(self, request: Body) -> Body:
        # After the faults, reads ask for each server in turn.
        server = request.get("server")
        if server in self.hosts and server != self.etcd.host:
            self.connect(server)
        try:
            return self.perform(request)
        except (HTTPException, OSError) as failure:
            self.connect(random.choice(self.hosts))
            # Even "unavailable" can follow a write that etcd commits later.
            return error(UNKNOWN_OUTCOME, str(failure))

    def perform(self, request: Body) -> Body:
        match request:
            case {"type": "read", "key": key}:
                values = values_in(self.call("kv/range", key=encoded(f"key/{key}")))
                if not values:
                    return error(MISSING_KEY, "the key does not exist")
                return {"type": "read_ok", "value": values[0]}
            case {"type": "write", "key": key, "value": value}:
                self.call("kv/put", key=encoded(f"key/{key}"), value=encoded(value))
                return {"type": "write_ok"}
            case {"type": "cas", "key": key, "from": old, "to": new}:
                return self.compare_and_set(
                    encoded(f"key/{key}"), encoded(old), encoded(new)
                )
            case {"type": "add", "element": element}:
                self.call(
                    "kv/put", key=encoded(f"set/{element}"), value=encoded(element)
                )
                return {"type": "add_ok"}
            case {"type": "read"}:
                # The character after "/" is "0".
                response = self.call(
                    "kv/range", key=encoded("set/"), range_end=encoded("set0")
                )
                return {"type": "read_ok", "value": values_in(response)}
            case {"type": "acquire", "lease_ms": lease_ms}:
                # The margin allows for a server whose clock runs fast.
                return self.acquire(seconds=round(lease_ms / 1000) + 1)
            case {"type": "release"}:
                return self.release()
        raise ValueError(f"this client does not know the request {request}")

    def compare_and_set(self, key: str, old: str, new: str) -> Body:
        response = self.call(
            "kv/txn",
            compare=[{"key": key, "target": "VALUE", "value": old}],
            success=[{"request_put": {"key": key, "value": new}}],
            failure=[{"request_range": {"key": key}}],
        )
        if response.get("succeeded"):
            return {"type": "cas_ok"}
        if values_in(response["responses"][0]["response_range"]):
            return error(OTHER_VALUE, "the key has another value")
        return error(MISSING_KEY, "the key does not exist")

    def acquire(self, seconds: int) -> Body:
        lease = self.call("lease/grant", TTL=seconds)["ID"]
        self.owner = encoded(lease)
        key = encoded("lock")
        response = self.call(
            "kv/txn",
            compare=[{"key": key, "target": "CREATE", "create_revision": 0}],
            success=[
                {"request_put": {"key": key, "value": self.owner, "lease": lease}}
            ],
        )
        if not response.get("succeeded"):
            return error(REFUSED, "the lock is taken")
        return {"type": "acquire_ok", "token": int(response["header"]["revision"])}

    def release(self) -> Body:
        # The lease may have ended, and the lock may belong to another client by now.
        key = encoded("lock")
        self.call(
            "kv/txn",
            compare=[{"key": key, "target": "VALUE", "value": self.owner}],
            success=[{"request_delete_range": {"key": key}}],
        )
        return {"type": "release_ok"}


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        if request["type"] == "init":
            client = Client(
                request["servers"]["db"] + request["servers"].get("new", [])
            )
            reply: Body = {"type": "init_ok"}
        else:
            reply = client.answer(request)
        reply["in_reply_to"] = request["msg_id"]
        envelope = {"src": message["dest"], "dest": message["src"], "body": reply}
        print(json.dumps(envelope), flush=True)


if __name__ == "__main__":
    main()
