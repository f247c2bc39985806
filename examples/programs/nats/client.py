"""A client of NATS JetStream for the workload set. Each element is a message in a stream.

It reads a request from each line of its input, and prints the reply.
"""

import json
import random
import secrets
import sys
from contextlib import closing
from typing import Any

from libnats import Connection, NatsError, NoRespondersError, Subscription

Body = dict[str, Any]

# Only the first of these errors leaves open whether the request has had an effect.
UNKNOWN_OUTCOME = 13
REFUSED = 11


def error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


def call(nats: Connection, subject: str, text: str) -> None:
    """Sends a request to JetStream, and waits for its acknowledgement."""
    reply = json.loads(nats.request(subject, text))
    if "error" in reply:
        raise NatsError(reply["error"]["description"])


def read_all(nats: Connection) -> list[int]:
    """Reads up to a new mark, so that a replica that lags cannot give a partial list."""
    mark = f"mark-{secrets.token_hex(8)}"
    call(nats, "set", mark)
    with closing(Subscription(nats, mark)) as messages:
        config = {"deliver_subject": mark, "ack_policy": "none"}
        consumer = {"stream_name": "set", "config": config}
        call(nats, "$JS.API.CONSUMER.CREATE.set", json.dumps(consumer))
        texts: list[str] = []
        while mark not in texts[-1:]:
            text, reply_subject = messages.receive()
            texts.append(text)
            # This part of the subject counts the messages that the consumer has sent.
            if int(reply_subject.split(".")[6]) != len(texts):
                raise NatsError("a message was lost on its way to this client")
    return [int(text) for text in texts if not text.startswith("mark-")]


class Client:
    def __init__(self, hosts: list[str]) -> None:
        self.hosts = hosts
        self.nats: Connection | None = None

    def disconnect(self) -> None:
        if self.nats is not None:
            self.nats.close()
            self.nats = None

    def answer(self, request: Body) -> Body:
        hosts = self.hosts
        # After the faults, reads ask for each server in turn.
        if request.get("server") in hosts:
            hosts = [request["server"]]
            self.disconnect()
        code = REFUSED
        try:
            if self.nats is None:
                self.nats = Connection(random.choice(hosts))
            code = UNKNOWN_OUTCOME
            return perform(self.nats, request)
        except NatsError as failure:
            self.disconnect()
            if isinstance(failure, NoRespondersError):
                code = REFUSED
            return error(code, str(failure))


def perform(nats: Connection, request: Body) -> Body:
    match request:
        case {"type": "add", "element": element}:
            call(nats, "set", str(element))
            return {"type": "add_ok"}
        case {"type": "read"}:
            return {"type": "read_ok", "value": read_all(nats)}
    raise ValueError(f"this client does not know the request {request}")


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        if request["type"] == "init":
            client = Client(request["servers"]["nats"])
            reply: Body = {"type": "init_ok"}
        else:
            reply = client.answer(request)
        reply["in_reply_to"] = request["msg_id"]
        envelope = {"src": message["dest"], "dest": message["src"], "body": reply}
        print(json.dumps(envelope), flush=True)


if __name__ == "__main__":
    main()
