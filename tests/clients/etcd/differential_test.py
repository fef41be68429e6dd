"""Sends the same seeded random requests to etcd and to the members of a cluster, and compares responses, errors and events.

The requests avoid the differences that docs/use/etcd.md lists. Without etcd it exits with 77, which counts as skipped.
"""
import argparse
import collections
import random
import sys

from etcd_rig import etcd_server, orrery_cluster, pb

KEYS = [b"a", b"a/1", b"a/2", b"a0", b"b", b"c", b"\0", b"\xff"]
LEASES = [1, 2, -3]
ROUND_REQUESTS = 100


class Draw:
    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.revision = 1

    def sometimes(self, chance, *values):
        return self.dice.choice(values) if self.dice.random() < chance else type(values[0])()

    def key(self):
        return self.sometimes(0.99, *KEYS)

    def keys(self):
        return {"key": self.key(), "range_end": self.sometimes(0.6, b"\0", b"\0", b"z", *KEYS)}

    def past(self, chance):
        return self.sometimes(chance, max(1, self.revision + self.dice.randint(-25, 2)))

    def range(self):
        order, target = self.dice.randrange(3), self.dice.randrange(5)
        return pb.RangeRequest(
            **self.keys(), revision=self.past(0.3), sort_order=order, sort_target=target,
            limit=self.sometimes(0.4, -1, 1, 2, 3) if order or not target else 0, keys_only=self.sometimes(0.2, True),
            count_only=self.sometimes(0.1, True), serializable=self.sometimes(0.2, True),
            **{f"{end}_{what}_revision": self.past(0.1) for end in ("min", "max") for what in ("mod", "create")})

    def put(self, may_keep=True):
        return pb.PutRequest(key=self.key(), value=self.sometimes(0.8, b"x", b"y", b"\xfe", b"xx"),
                             lease=self.sometimes(0.3, *LEASES), prev_kv=self.sometimes(0.5, True),
                             ignore_value=self.sometimes(0.1, may_keep), ignore_lease=self.sometimes(0.1, may_keep))

    def delete(self):
        return pb.DeleteRangeRequest(**(self.keys() if self.dice.random() < 0.3 else {"key": self.key()}),
                                     prev_kv=self.sometimes(0.5, True))

    def compare(self):
        fields = [("version", self.dice.randrange(3)), ("create_revision", self.past(0.5)), ("mod_revision", self.past(0.5)),
                  ("value", self.sometimes(0.8, b"x", b"y")), ("lease", self.sometimes(0.5, *LEASES))]
        target = self.dice.randrange(5)
        name, value = fields[target] if self.dice.random() < 0.95 else self.dice.choice(fields)
        return pb.Compare(**self.keys(), result=self.dice.randrange(4), target=target, **{name: value})

    def txn(self, depth=0, deletes=None):
        """etcd crashes if a put keeps the value of a key that the transaction has deleted, so none does both."""
        deletes = self.dice.random() < 0.6 if deletes is None else deletes
        kinds = [("request_range", self.range), ("request_put", lambda: self.put(not deletes))] * 2
        kinds += [("request_delete_range", self.delete)] * deletes
        kinds += [("request_txn", lambda: self.txn(depth + 1, deletes))] * (depth < 2)

        def branch():
            return [pb.RequestOp(**{name: draw()}) for name, draw in self.dice.choices(kinds, k=self.dice.randrange(4))]

        return pb.TxnRequest(compare=[self.compare() for _ in range(self.dice.randrange(3))], success=branch(), failure=branch())

    def request(self):
        lease = self.dice.choice(LEASES)
        return self.dice.choices([
            ("Range", self.range()), ("Put", self.put()), ("DeleteRange", self.delete()), ("Txn", self.txn()),
            ("LeaseGrant", pb.LeaseGrantRequest(ID=lease, TTL=self.dice.choice([5000, 9000, 10**10]))),
            ("LeaseRevoke", pb.LeaseRevokeRequest(ID=lease)), ("LeaseKeepAlive", pb.LeaseKeepAliveRequest(ID=lease)),
            ("LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=lease, keys=self.sometimes(0.7, True))),
            ("LeaseLeases", pb.LeaseLeasesRequest())], [20, 25, 5, 30, 8, 2, 2, 3, 1])[0]

    def watcher(self):
        return pb.WatchCreateRequest(**self.keys(), start_revision=self.past(0.7), prev_kv=self.sometimes(0.5, True),
                                     filters=self.sometimes(0.2, [0], [1]))


def comparable(response):
    """Without what identifies a server, depends on time, or has no defined order."""
    if isinstance(response, tuple):
        return response
    response.header.CopyFrom(pb.ResponseHeader(revision=response.header.revision))
    if isinstance(response, pb.LeaseTimeToLiveResponse):
        response.keys.sort()
        response.TTL = min(response.TTL, 1)
    if isinstance(response, pb.LeaseLeasesResponse):
        response.leases.sort(key=lambda lease: lease.ID)
    return response


def events_of(client, watcher, revision, count):
    """The cancellation, or the first `count` events, or if that is None all events up to `revision`."""
    requests, responses = client.watch()
    requests.put(pb.WatchRequest(create_request=watcher))
    events = []
    for response in responses:
        if response.created and not response.canceled and count is None:
            requests.put(pb.WatchRequest(progress_request={}))
        if response.canceled:
            events = response.watch_id, response.created, response.compact_revision, response.cancel_reason
            break
        events += response.events
        if response.watch_id == -1 and response.header.revision < revision:
            requests.put(pb.WatchRequest(progress_request={}))
        elif response.watch_id == -1 or (count is not None and len(events) >= count):
            break
    requests.put(None)
    responses.cancel()
    return events


def compare_watchers(draw, etcd, members, compacted, note):
    """This etcd may report progress before it has sent all events, so it is asked for as many as Orrery has sent."""
    for _ in range(6):
        watcher = draw.watcher()
        if not 0 < watcher.start_revision <= draw.revision or watcher.start_revision == compacted:
            continue
        ours = events_of(draw.dice.choice(members), watcher, draw.revision, None)
        note("Watch", watcher, events_of(etcd, watcher, draw.revision, 1 if isinstance(ours, tuple) else len(ours)), ours)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("orrery")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=20)
    options = parser.parse_args()
    draw = Draw(options.seed)
    outcomes = collections.Counter()

    def note(name, request, theirs, ours):
        if theirs != ours:
            sys.exit(f"seed {options.seed}: {name}\n{request}\netcd:\n{theirs}\nOrrery:\n{ours}")
        outcomes[name, str(ours[-1]) if isinstance(ours, tuple) else "OK"] += 1

    with orrery_cluster(options.orrery) as cluster, etcd_server() as etcd:
        members = list(cluster.clients.values())
        compacted = 0

        def ask(name, request):
            theirs = comparable(etcd.call(name, request))
            note(name, request, theirs, comparable(draw.dice.choice(members).call(name, request)))
            if not isinstance(theirs, tuple):
                draw.revision = theirs.header.revision
            return not isinstance(theirs, tuple)

        for _ in range(options.rounds):
            for _ in range(ROUND_REQUESTS):
                ask(*draw.request())
            revision = draw.past(1)
            compacted = revision if ask("Compact", pb.CompactionRequest(revision=revision)) else compacted
            ask("Put", pb.PutRequest(key=b"large", value=bytes(1600 << 10)))
            compare_watchers(draw, etcd, members, compacted, note)
    for (name, outcome), count in sorted(outcomes.items()):
        print(f"{count:6} {name}: {outcome}")
    print(f"seed {options.seed}: {outcomes.total()} requests, no difference")
    return 0 if outcomes["Watch", "OK"] and outcomes["Txn", "OK"] else 1


if __name__ == "__main__":
    sys.exit(main())
