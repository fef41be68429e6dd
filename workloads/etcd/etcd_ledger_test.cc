#include "workloads/etcd/etcd_ledger.h"

#include <doctest/doctest.h>

#include "api/etcd_version.h"

namespace orrery {
namespace {

/// The key k1 was put at revision 2.
struct OneEtcdKey {
  OneEtcdKey() {
    ledger.NotePutSent("k1", "first");
    REQUIRE(ledger.NoteKeys(2, With("first", 2)).ok());
  }
  EtcdLedger::Keys With(const Bytes& value, int64_t revision) const {
    EtcdLedger::Keys keys = ledger.known().empty() ? EtcdLedger::Keys() : ledger.known().begin()->second;
    etcdserverpb::PutRequest put;
    put.set_key("k1");
    put.set_value(value);
    EtcdLedger::Put(keys, put, revision);
    return keys;
  }

  EtcdLedger ledger{"k"};
};

TEST_CASE_FIXTURE(OneEtcdKey, "etcd ledger: a value needs a put that may have succeeded") {
  CHECK_FALSE(ledger.NoteKeys(3, With("second", 3)).ok());
  ledger.NotePutSent("k1", "second");
  CHECK(ledger.NoteKeys(3, With("second", 3)).ok());
  ledger.NotePutSent("k1", "third");
  ledger.NotePutVoid("k1", "third");
  CHECK_FALSE(ledger.NoteKeys(4, With("third", 4)).ok());
}

TEST_CASE_FIXTURE(OneEtcdKey, "etcd ledger: an acknowledged put must be there, although nobody has read its revision") {
  ledger.NotePutSent("k1", "second");
  REQUIRE(ledger.NotePutDone("k1", "second", 4).ok());
  CHECK(ledger.NoteKeys(3, ledger.known().at(2)).ok());
  CHECK(ledger.NoteKeys(5, With("second", 4)).ok());
  CHECK_FALSE(ledger.NoteKeys(6, ledger.known().at(2)).ok());
  CHECK_FALSE(ledger.NotePutDone("k1", "second", 7).ok());
}

TEST_CASE_FIXTURE(OneEtcdKey, "etcd ledger: a watcher misses no event, and gets none that did not happen") {
  const auto accepts = [this](etcdserverpb::Event::EventType type, const Bytes& key, int64_t revision) {
    etcdserverpb::WatchResponse response;
    etcdserverpb::Event& event = *response.add_events();
    event.set_type(type);
    event.mutable_kv()->set_key(key);
    event.mutable_kv()->set_mod_revision(revision);
    int64_t position = 2;
    return EtcdLedger(ledger).NoteEvents(response, position).ok();
  };
  ledger.NoteDeletionSent("k0", "k9");
  CHECK(accepts(etcdserverpb::Event::DELETE, "k1", 3));
  CHECK_FALSE(accepts(etcdserverpb::Event::DELETE, "k1", 4));
  CHECK_FALSE(accepts(etcdserverpb::Event::DELETE, "k1", 2));
  CHECK_FALSE(accepts(etcdserverpb::Event::DELETE, "k2", 3));
  CHECK_FALSE(accepts(etcdserverpb::Event::PUT, "k2", 3));
}

TEST_CASE_FIXTURE(OneEtcdKey, "etcd ledger: a key vanishes only by a deletion that covers it in between") {
  ledger.NoteDeletionSent("k2", "k4");
  const size_t deletion = ledger.NoteDeletionSent("k0", "k2");
  SUBCASE("its outcome is unknown") {
    CHECK(ledger.NoteKeys(5, {}).ok());
  }
  SUBCASE("it found nothing") {
    ledger.NoteDeletionDone(deletion, 0);
    CHECK_FALSE(ledger.NoteKeys(5, {}).ok());
  }
  SUBCASE("it came later") {
    ledger.NoteDeletionDone(deletion, 6);
    CHECK(ledger.NoteKeys(6, {}).ok());
    CHECK_FALSE(ledger.NoteKeys(5, {}).ok());
  }
}

TEST_CASE_FIXTURE(OneEtcdKey,
                  "etcd ledger: only a compaction beyond a revision, or a jump over it, explains its loss") {
  CHECK_FALSE(ledger.MayLack(1));
  ledger.NoteCompactionSent(2);
  CHECK(ledger.MayLack(1));
  CHECK_FALSE(ledger.MayLack(2));
  CHECK_FALSE(ledger.MayBeCompactedTwice(2));
  ledger.NoteCompactionSent(2);
  CHECK(ledger.MayBeCompactedTwice(2));
  CHECK(ledger.MayCancelWatcher(2));
  CHECK_FALSE(ledger.MayCancelWatcher(3));

  const int64_t after_jump = EtcdRevisionAt(1'800'000'000'000);
  REQUIRE(ledger.NoteReply(0, after_jump + 5).ok());
  CHECK(ledger.MayLack(after_jump - 2));
  CHECK_FALSE(ledger.MayLack(after_jump - 1));
  CHECK_FALSE(ledger.MayLack(INT64_MAX));
  CHECK_FALSE(ledger.MayLack(2));
  CHECK(ledger.MayCancelWatcher(after_jump));
}

}  // namespace
}  // namespace orrery
