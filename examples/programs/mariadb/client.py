"""A client of MariaDB for the workload txn-list-append.

It reads a request from each line of its input, and prints the reply.
"""

import json
import os
import sys
from typing import Any

import pymysql

Body = dict[str, Any]
Step = list[Any]

UNKNOWN_OUTCOME = 13
ABORTED = 14
CONFLICT = 30
# With this error, the server has rolled the whole transaction back.
DEADLOCK = 1213

READ = "select elements from lists where id = %s"
APPEND = """insert into lists values (%s, %s)
    on duplicate key update elements = concat(elements, ',', value(elements))"""


class Client:
    def __init__(self, own_host: str) -> None:
        self.own_host = own_host
        self.host = own_host
        self.connection: Any = None

    def answer(self, request: Body) -> Body:
        # After the faults, reads name each server in turn.
        host = request.get("server", self.own_host)
        if host != self.host:
            self.disconnect()
            self.host = host
        # A transaction has no effect until its commit is sent.
        code = ABORTED
        try:
            self.connection = self.connection or self.connect()
            results = [self.perform(*step) for step in request["txn"]]
            code = UNKNOWN_OUTCOME
            self.connection.commit()
            return {"type": "txn_ok", "txn": results}
        except pymysql.Error as failure:
            if failure.args[:1] == (DEADLOCK,):
                code = CONFLICT
            else:
                self.disconnect()
            return {"type": "error", "code": code, "text": str(failure)}

    def connect(self) -> Any:
        level = os.environ["ISOLATION"]
        return pymysql.connect(
            host=self.host,
            user="root",
            database="test",
            init_command=f"set session transaction isolation level {level}",
            connect_timeout=1,
            read_timeout=2,
        )

    def perform(self, function: str, key: int, value: int | None) -> Step:
        cursor = self.connection.cursor()
        if function == "append":
            cursor.execute(APPEND, [key, value])
            return [function, key, value]
        cursor.execute(READ, [key])
        row = cursor.fetchone()
        return [function, key, json.loads(f"[{row[0]}]") if row else []]

    def disconnect(self) -> None:
        if self.connection and self.connection.open:
            self.connection.close()
        self.connection = None


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        if request["type"] == "init":
            # If there are several servers, the clients spread over them.
            hosts = request["servers"]["db"]
            number = request["node_ids"].index(request["node_id"])
            client = Client(hosts[number % len(hosts)])
            reply: Body = {"type": "init_ok"}
        else:
            reply = client.answer(request)
        reply["in_reply_to"] = request["msg_id"]
        envelope = {"src": message["dest"], "dest": message["src"], "body": reply}
        print(json.dumps(envelope), flush=True)


if __name__ == "__main__":
    main()
