#!/usr/bin/python3
"""A watch from the revision of a compaction must get the deletion at that revision."""

import sys

import etcd3

etcd = etcd3.client("db-0", timeout=1)
etcd.put("key", "old")
deletion = etcd.delete("key", return_response=True).header.revision
etcd.compact(deletion, physical=True)
etcd.put("key", "new")
event = etcd.watch_once("key", timeout=1, start_revision=deletion)
if event.mod_revision != deletion:
    sys.exit(f"the watch from revision {deletion} begins with {event.mod_revision}")
