#!/usr/bin/env python3
"""Keeps a copy of some keys from Orrery's change feed, and prints it when it has changed. See docs/use/change-feed.md.

Needs the packages grpcio and protobuf, and watchpb_pb2.py, which protoc makes of api/proto/watchpb.proto.
"""

import argparse
import importlib
import itertools
import sys
import time
from typing import Any

grpc: Any = importlib.import_module("grpc")
watchpb: Any = importlib.import_module("watchpb_pb2")


def apply(copy: dict[bytes, bytes], event: Any) -> None:
    if event.op == watchpb.Event.PUT:
        copy[event.key] = event.value
    elif event.op == watchpb.Event.DELETE:
        copy.pop(event.key, None)
    else:
        for key in [key for key in copy if event.key <= key and (not event.end or key < event.end)]:
            del copy[key]


def follow(addresses: list[str], prefix: bytes) -> None:
    copy: dict[bytes, bytes] = {}
    cursor = ""
    for address in itertools.cycle(addresses):
        pending: list[Any] = []  # Applied at the next cursor, so that the copy always shows one moment.
        with grpc.insecure_channel(address, [("grpc.max_receive_message_length", 16 << 20)]) as channel:
            watch = channel.unary_stream("/watchpb.Feed/Watch", watchpb.WatchRequest.SerializeToString,
                                         watchpb.WatchResponse.FromString)
            try:
                for response in watch(watchpb.WatchRequest(prefix=prefix, cursor=cursor, snapshot=not cursor)):
                    pending.extend(response.events)
                    cursor = response.cursor or cursor
                    if response.cursor and pending:
                        for event in pending:
                            apply(copy, event)
                        pending.clear()
                        print(sorted(copy.items()), flush=True)
            except grpc.RpcError as error:
                print(f"{address}: {error.code().name}: {error.details()}", file=sys.stderr)
                if error.code() == grpc.StatusCode.OUT_OF_RANGE:
                    cursor = ""
                elif error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.RESOURCE_EXHAUSTED):
                    sys.exit(1)
        time.sleep(0.2)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("addresses", nargs="+", metavar="HOST:PORT", help="the tikv_address of some stores")
    parser.add_argument("--prefix", default="")
    arguments = parser.parse_args()
    follow(arguments.addresses, arguments.prefix.encode())
