"""Creates the stream before the faults begin, and again if the servers lose all of it.

The argument lists the servers, with commas between them.
"""

import json
import random
import sys
import time
from contextlib import closing

from libnats import Connection, NatsError

STREAM = {"name": "set", "subjects": ["set"], "storage": "file", "num_replicas": 3}
STREAM_NOT_FOUND = 10059
PAUSE_SECONDS = 1


def check_stream(nats: Connection) -> None:
    reply = json.loads(nats.request("$JS.API.STREAM.INFO.set", ""))
    if reply.get("cluster", {}).get("leader"):
        print("the stream has a leader", file=sys.stderr)
    elif reply.get("error", {}).get("err_code") == STREAM_NOT_FOUND:
        print("the stream does not exist, and is created", file=sys.stderr)
        nats.request("$JS.API.STREAM.CREATE.set", json.dumps(STREAM))


def main() -> None:
    hosts = sys.argv[1].split(",")
    while True:
        try:
            with closing(Connection(random.choice(hosts))) as nats:
                check_stream(nats)
        except NatsError as failure:
            print(failure, file=sys.stderr)
        time.sleep(PAUSE_SECONDS)


if __name__ == "__main__":
    main()
