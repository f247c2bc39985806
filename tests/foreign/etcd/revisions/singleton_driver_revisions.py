#!/usr/bin/python3
"""Each write must get a higher revision than all writes before it."""

import random
import sys
import time

import etcd3
import grpc

end = time.monotonic() + 25
highest = 0
while time.monotonic() < end:
    with etcd3.client(f"db-{random.randrange(3)}", timeout=1) as etcd:
        try:
            while time.monotonic() < end:
                time.sleep(random.uniform(0.1, 0.5))
                revision = etcd.put("key", "value").header.revision
                if revision <= highest:
                    sys.exit(f"a write gets the revision {revision} after {highest}")
                highest = revision
                highest = etcd.delete("key", return_response=True).header.revision
                etcd.compact(highest)
        except (etcd3.Etcd3Exception, grpc.RpcError) as failure:
            print(type(failure).__name__, flush=True)
