"""A client of Redis with sentinels for the workloads lock and set.

It reads a request from each line of its input, and prints the reply.
"""

import json
import secrets
import sys
from typing import Any

from redis import Redis, RedisError
from redis.sentinel import MasterNotFoundError, Sentinel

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


class Client:
    def __init__(self, servers: dict[str, list[str]]) -> None:
        addresses = [(host, 26379) for host in servers["sentinel"]]
        sentinels = Sentinel(addresses, socket_timeout=TIMEOUT_SECONDS)
        # After an error, the library asks the sentinels for the primary again.
        self.redis = sentinels.master_for("main")
        self.databases = {
            host: Redis(host, socket_timeout=TIMEOUT_SECONDS) for host in servers["db"]
        }
        self.owner = ""

    def answer(self, request: Body) -> Body:
        try:
            return self.perform(request)
        except MasterNotFoundError:
            return error(REFUSED, "no sentinel knows a primary")
        except RedisError as failure:
            return error(UNKNOWN_OUTCOME, str(failure))

    def perform(self, request: Body) -> Body:
        match request:
            case {"type": "acquire", "lease_ms": lease_ms}:
                self.owner = secrets.token_hex(8)
                if self.redis.set("lock", self.owner, nx=True, px=lease_ms + MARGIN_MS):
                    return {"type": "acquire_ok"}
                return error(REFUSED, "the lock is taken")
            case {"type": "release"}:
                self.redis.eval(DELETE_IF_OWN, 1, "lock", self.owner)
                return {"type": "release_ok"}
            case {"type": "add", "element": element}:
                self.redis.sadd("set", element)
                return {"type": "add_ok"}
            case {"type": "read"}:
                # After the faults, reads ask for each server in turn.
                redis = self.databases.get(request.get("server", ""), self.redis)
                elements = sorted(int(member) for member in redis.smembers("set"))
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
