#!/usr/bin/python3
"""A lease must last for its time after each renewal."""

import random
import sys
import time

import etcd3
import grpc

LEASE_SECONDS = 5
# The clock of a server may run fast.
MARGIN_SECONDS = 1

end = time.monotonic() + 25
lease = None
renewed_at = 0.0
while time.monotonic() < end:
    with etcd3.client(f"db-{random.randrange(3)}", timeout=1) as etcd:
        try:
            while time.monotonic() < end:
                time.sleep(random.uniform(0.1, 0.5))
                etcd.put("key", "value")
                asked_at = time.monotonic()
                if lease is None:
                    lease = etcd.lease(LEASE_SECONDS).id
                elif next(etcd.refresh_lease(lease)).TTL <= 0:
                    lease = None
                    age = time.monotonic() - renewed_at
                    if age < LEASE_SECONDS - MARGIN_SECONDS:
                        sys.exit(
                            f"a lease of {LEASE_SECONDS} s has ended after {age:.1f} s"
                        )
                renewed_at = asked_at
        except (etcd3.Etcd3Exception, grpc.RpcError, StopIteration) as failure:
            print(type(failure).__name__, flush=True)
