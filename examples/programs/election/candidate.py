"""A candidate in an election over Redis. The leader writes to the store, with the fencing token of its term."""

import os
import socket
import time

import redis

NAME = socket.gethostname()
LEASE_MS = 3000
# Slower replies are ignored, because the lease may be nearly over by then.
LONGEST_REPLY_SECONDS = 1

ACQUIRE = """
if redis.call('set', 'leader', ARGV[1], 'nx', 'px', ARGV[2]) then return redis.call('incr', 'token') end
"""
RENEW = """
if redis.call('get', 'leader') == ARGV[1] then return redis.call('pexpire', 'leader', ARGV[2]) end
"""
if os.environ.get("RENEWS_ANY_LEASE"):
    RENEW = "return redis.call('pexpire', 'leader', ARGV[2])"

server = redis.Redis("redis-0", socket_timeout=1, socket_connect_timeout=1)


def ask(script: str, owner: str) -> int:
    """Returns 0 unless the script succeeds in time."""
    asked_at = time.monotonic()
    try:
        result = server.eval(script, 0, owner, LEASE_MS)
    except redis.RedisError as error:
        print("no answer from Redis:", error)
        return 0
    is_in_time = time.monotonic() - asked_at < LONGEST_REPLY_SECONDS
    return int(result or 0) if is_in_time else 0


def write(token: int) -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as store:
        store.sendto(f"{token} {NAME}".encode(), ("store-0", 7000))


print("started")
while True:
    owner = f"{NAME} {os.urandom(8).hex()}"
    token = ask(ACQUIRE, owner)
    while token:
        print("leading with token", token)
        write(token)
        time.sleep(0.5)
        if not ask(RENEW, owner):
            print("deposed")
            token = 0
    time.sleep(0.5)
