"""A client of PostgreSQL for the workload set.

It reads a request from each line of its input, and prints the reply.
"""

import json
import sys
from typing import Any

import psycopg2

Body = dict[str, Any]

UNKNOWN_OUTCOME = 13
REFUSED = 11


class Client:
    def __init__(self, hosts: list[str]) -> None:
        self.hosts = hosts
        self.connection: Any = None

    def answer(self, request: Body) -> Body:
        # A deposed primary may still answer reads, so each read looks for the present one.
        if request["type"] == "read":
            self.disconnect()
        code = REFUSED
        try:
            self.connection = self.connection or self.connect()
            code = UNKNOWN_OUTCOME
            return self.perform(request)
        except psycopg2.Error as failure:
            self.disconnect()
            return {"type": "error", "code": code, "text": type(failure).__name__}

    def connect(self) -> Any:
        connection = psycopg2.connect(
            host=",".join(self.hosts),
            dbname="postgres",
            target_session_attrs="read-write",
            connect_timeout=2,
            tcp_user_timeout=1000,
        )
        connection.autocommit = True
        return connection

    def disconnect(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

    def perform(self, request: Body) -> Body:
        cursor = self.connection.cursor()
        if request["type"] == "add":
            cursor.execute("insert into elements values (%s)", [request["element"]])
            return {"type": "add_ok"}
        cursor.execute("select element from elements")
        return {"type": "read_ok", "value": [row[0] for row in cursor]}


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        if request["type"] == "init":
            client = Client(request["servers"]["east"] + request["servers"]["west"])
            reply: Body = {"type": "init_ok"}
        else:
            reply = client.answer(request)
        reply["in_reply_to"] = request["msg_id"]
        envelope = {"src": message["dest"], "dest": message["src"], "body": reply}
        print(json.dumps(envelope), flush=True)


if __name__ == "__main__":
    main()
