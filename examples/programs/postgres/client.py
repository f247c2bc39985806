"""A client of PostgreSQL for the workload txn-list-append.

It reads a request from each line of its input, and prints the reply.
"""

import json
import os
import sys
from typing import Any

import psycopg2

Body = dict[str, Any]
Step = list[Any]

UNKNOWN_OUTCOME = 13
ABORTED = 14
CONFLICT = 30
# With these errors, the server has rolled the whole transaction back.
SERIALIZATION_FAILURE = "40001"
DEADLOCK = "40P01"

READ = "select elements from lists where key = %s"
APPEND = """insert into lists values (%s, array[%s]) on conflict (key)
    do update set elements = lists.elements || excluded.elements"""


class Client:
    def __init__(self, host: str) -> None:
        self.host = host
        self.connection: Any = None

    def answer(self, steps: list[Step]) -> Body:
        # A transaction has no effect until its commit is sent.
        code = ABORTED
        try:
            self.connection = self.connection or self.connect()
            results = [self.perform(*step) for step in steps]
            code = UNKNOWN_OUTCOME
            self.connection.commit()
            return {"type": "txn_ok", "txn": results}
        except psycopg2.Error as failure:
            if failure.pgcode in (SERIALIZATION_FAILURE, DEADLOCK):
                code = CONFLICT
            self.reset(keeps_connection=code == CONFLICT)
            return {"type": "error", "code": code, "text": type(failure).__name__}

    def connect(self) -> Any:
        connection = psycopg2.connect(
            host=self.host, user="postgres", connect_timeout=2, tcp_user_timeout=1000
        )
        connection.isolation_level = os.environ["ISOLATION"]
        return connection

    def perform(self, function: str, key: int, value: int | None) -> Step:
        cursor = self.connection.cursor()
        if function == "append":
            cursor.execute(APPEND, [key, value])
            return [function, key, value]
        cursor.execute(READ, [key])
        row = cursor.fetchone()
        return [function, key, row[0] if row else []]

    def reset(self, keeps_connection: bool) -> None:
        if keeps_connection:
            try:
                self.connection.rollback()
                return
            except psycopg2.Error:
                pass
        if self.connection:
            self.connection.close()
        self.connection = None


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        if request["type"] == "init":
            client = Client(request["servers"]["db"][0])
            reply: Body = {"type": "init_ok"}
        else:
            reply = client.answer(request["txn"])
        reply["in_reply_to"] = request["msg_id"]
        envelope = {"src": message["dest"], "dest": message["src"], "body": reply}
        print(json.dumps(envelope), flush=True)


if __name__ == "__main__":
    main()
