"""The program `memql` as a later release could be: it knows further versions of the cluster, of records and of calls.

Its new records are those of nodes with the label `Bulk`. The present release can't read them, nor respond to its calls.
"""

from dataclasses import replace

import orjson

from engine.database.write import commit_group
from engine.model import record_format
from server.cluster import tenants, versions
from server.routing import peers

LABEL = "Bulk"


def add_formats() -> None:
    records = record_format.RECORD_VERSION + 1

    def encode_record(record, previous, entropy):
        stored = record_format.encode_record(record, previous, entropy)
        if not any(LABEL in event.labels for event in record.item_events):
            return stored

        header = orjson.dumps(orjson.loads(stored.header) | {"v": records})
        return replace(stored, header=header, hash=record_format.chain_hash(previous, header))

    commit_group.encode_record = encode_record
    record_format.UPGRADES[records - 1] = lambda header: header
    record_format.decode_record.__defaults__ = record_format.UPGRADES, records
    tenants.RECORD_VERSION = records
    peers.CALL_VERSION += 1
    present = max(versions.CLUSTER_VERSIONS)
    formats = replace(versions.CLUSTER_VERSIONS[present], records=records, calls=peers.CALL_VERSION)
    versions.CLUSTER_VERSIONS[present + 1] = formats


if __name__ == "__main__":
    from server.cli.main import main

    add_formats()
    main()
