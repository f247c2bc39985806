"""A client of Redis with sentinels for the workloads lock and set.

It reads a request from each line of its input, and prints the reply. It speaks the protocol
of Redis itself, because the start of a library would take much of the time of each run.
"""

import json
import os
import socket
import sys
from typing import Any

Body = dict[str, Any]

TIMEOUT_SECONDS = 0.5
# This allows for a server whose clock runs fast.
MARGIN_MS = 100

# Only the first of these errors leaves open whether the request has had an effect.
UNKNOWN_OUTCOME = 13
REFUSED = 11

# The lease may have ended, and the lock may belong to another client by now.
DELETE_IF_OWN = """
if redis.call("get", KEYS[1]) == ARGV[1] then
    redis.call("del", KEYS[1])
end
"""


def error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


class Connection:
    """Each method raises an OSError if the server fails or refuses."""

    def __init__(self, host: str, port: int = 6379) -> None:
        self.stream = socket.create_connection((host, port), TIMEOUT_SECONDS).makefile(
            "rw"
        )

    def call(self, *words: object) -> Any:
        parts = [f"${len(str(word))}\r\n{word}\r\n" for word in words]
        self.stream.write(f"*{len(words)}\r\n" + "".join(parts))
        self.stream.flush()
        return self.read()

    def read(self) -> Any:
        # The stream turns each "\r\n" into "\n". No value that this client reads has one.
        line = self.stream.readline()
        if not line.endswith("\n") or line.startswith("-"):
            raise OSError(line.strip() or "the connection has ended")
        kind, rest = line[0], line[1:-1]
        if kind in "$*" and rest == "-1":
            return None
        if kind == "$":
            value = self.stream.read(int(rest) + 1)
            if not value.endswith("\n"):
                raise OSError("the connection has ended")
            return value[:-1]
        if kind == "*":
            return [self.read() for _ in range(int(rest))]
        return rest


class Client:
    def __init__(self, servers: dict[str, list[str]]) -> None:
        self.servers = servers
        self.primary: Connection | None = None
        self.owner = ""

    def find_primary(self) -> Connection | None:
        for host in self.servers["sentinel"]:
            try:
                sentinel = Connection(host, 26379)
                address, _ = sentinel.call(
                    "sentinel", "get-master-addr-by-name", "main"
                )
                return Connection(address)
            except OSError:
                continue
        return None

    def answer(self, request: Body) -> Body:
        try:
            # After the faults, reads ask for each server in turn.
            if request.get("server") in self.servers["db"]:
                return self.perform(request, Connection(request["server"]))
            self.primary = self.primary or self.find_primary()
            if self.primary is None:
                return error(REFUSED, "no sentinel knows a primary that answers")
            return self.perform(request, self.primary)
        except OSError as failure:
            self.primary = None
            return error(UNKNOWN_OUTCOME, str(failure))

    def perform(self, request: Body, redis: Connection) -> Body:
        match request:
            case {"type": "acquire", "lease_ms": lease_ms}:
                self.owner = os.urandom(8).hex()
                if redis.call(
                    "set", "lock", self.owner, "nx", "px", lease_ms + MARGIN_MS
                ):
                    return {"type": "acquire_ok"}
                return error(REFUSED, "the lock is taken")
            case {"type": "release"}:
                redis.call("eval", DELETE_IF_OWN, 1, "lock", self.owner)
                return {"type": "release_ok"}
            case {"type": "add", "element": element}:
                redis.call("sadd", "set", element)
                return {"type": "add_ok"}
            case {"type": "read"}:
                elements = sorted(
                    int(member) for member in redis.call("smembers", "set")
                )
                return {"type": "read_ok", "value": elements}
        raise ValueError(f"this client does not know the request {request}")


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        if request["type"] == "init":
            client = Client(request["servers"])
            reply: Body = {"type": "init_ok"}
        else:
            reply = client.answer(request)
        reply["in_reply_to"] = request["msg_id"]
        envelope = {"src": message["dest"], "dest": message["src"], "body": reply}
        print(json.dumps(envelope), flush=True)


if __name__ == "__main__":
    main()
