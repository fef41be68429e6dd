#include "workloads/etcd/etcd_ledger.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <string>

#include "api/etcd_version.h"
#include "workloads/access/open_streams.h"
#include "workloads/admin/admin_workload.h"

namespace orrery {
namespace {

constexpr uint64_t kYear2000Ms = 946'684'800'000;

/// Whether revisions may go on with this one after a jump.
bool MayEndJump(int64_t revision) {
  return revision >= EtcdRevisionAt(kYear2000Ms) && revision % EtcdRevisionAt(1) == 0;
}

std::string EtcdPairText(const etcdserverpb::KeyValue& pair) {
  return fmt::format("{}={} (created {}, changed {}, version {}, lease {})", pair.key(), pair.value(),
                     pair.create_revision(), pair.mod_revision(), pair.version(), pair.lease());
}

std::string EtcdKeysText(const EtcdLedger::Keys& keys) {
  std::string text;
  for (const auto& [key, pair] : keys) text += " " + EtcdPairText(pair);
  return "{" + text + " }";
}

}  // namespace

void EtcdLedger::Put(Keys& keys, const etcdserverpb::PutRequest& put, int64_t revision) {
  etcdserverpb::KeyValue& pair = keys[put.key()];
  if (pair.version() == 0) pair.set_create_revision(revision);
  pair.set_key(put.key());
  pair.set_value(put.value());
  pair.set_lease(put.lease());
  pair.set_mod_revision(revision);
  pair.set_version(pair.version() + 1);
}

Status EtcdLedger::NoteReply(int64_t floor, int64_t revision) {
  highest_ = std::max(highest_, revision);
  return Require(revision >= floor, fmt::format("a reply has revision {}, after {} was seen", revision, floor));
}

Status EtcdLedger::NoteKeys(int64_t revision, const Keys& keys) {
  highest_ = std::max(highest_, revision);
  for (const auto& [key, pair] : keys) {
    if (key.starts_with(own_prefix_) && !puts_.contains({key, pair.value()})) {
      return {StatusCode::kCorruption, "no put that may have succeeded explains " + EtcdPairText(pair)};
    }
    // The workload `access` puts the same text again and again.
    if (pair.value().starts_with(kRepeatable) || key.starts_with(kStreamedPrefix)) continue;
    if (key.find(kGenerated) != Bytes::npos) continue;
    const int64_t first = written_at_.emplace(pair.value(), pair.mod_revision()).first->second;
    ORRERY_RETURN_IF_ERROR(
        Require(first == pair.mod_revision(),
                fmt::format("one put took effect at revisions {} and {}", first, pair.mod_revision())));
  }
  const auto [entry, is_new] = known_.emplace(revision, keys);
  if (is_new) {
    ORRERY_RETURN_IF_ERROR(CheckPuts(*entry));
    if (entry != known_.begin()) ORRERY_RETURN_IF_ERROR(CheckDeletions(*std::prev(entry), *entry));
    return std::next(entry) == known_.end() ? Status::Ok() : CheckDeletions(*entry, *std::next(entry));
  }
  const std::string before = EtcdKeysText(entry->second);
  const std::string now = EtcdKeysText(keys);
  return Require(before == now, fmt::format("revision {} was {}, and is {}", revision, before, now));
}

Status EtcdLedger::NotePutDone(const Bytes& key, const Bytes& value, int64_t revision) {
  const int64_t first = written_at_.emplace(value, revision).first->second;
  ORRERY_RETURN_IF_ERROR(
      Require(first == revision, fmt::format("a put of revision {} was acknowledged with {}", first, revision)));
  if (!key.starts_with(own_prefix_)) return Status::Ok();
  done_puts_[key].insert(revision);
  const auto next = known_.lower_bound(revision);
  return next == known_.end() ? Status::Ok() : CheckPuts(*next);
}

Status EtcdLedger::CheckPuts(const Known::value_type& state) const {
  for (const auto& [key, revisions] : done_puts_) {
    const auto later = revisions.upper_bound(state.first);
    if (later == revisions.begin()) continue;
    const int64_t put = *std::prev(later);
    const auto pair = state.second.find(key);
    if (pair == state.second.end() ? MayBeDeleted(key, put, state.first) : pair->second.mod_revision() >= put) continue;
    return {StatusCode::kCorruption,
            fmt::format("revision {} lacks the put of {} that was acknowledged with {}", state.first, key, put)};
  }
  return Status::Ok();
}

bool EtcdLedger::MayBeDeleted(const Bytes& key, int64_t after, int64_t up_to) const {
  return std::ranges::any_of(deletions_, [&](const Deletion& deletion) {
    const int64_t revision = deletion.revision.value_or(up_to);
    return deletion.begin <= key && key < deletion.end && after < revision && revision <= up_to;
  });
}

size_t EtcdLedger::NoteDeletionSent(Bytes begin, Bytes end) {
  deletions_.push_back({.begin = std::move(begin), .end = std::move(end)});
  return deletions_.size() - 1;
}

Status EtcdLedger::CheckDeletions(const Known::value_type& earlier, const Known::value_type& later) const {
  for (const auto& entry : earlier.second) {
    const Bytes& key = entry.first;
    const auto still = later.second.find(key);
    const bool has_stayed =
        still != later.second.end() && still->second.create_revision() == entry.second.create_revision();
    if (has_stayed || !key.starts_with(own_prefix_) || MayBeDeleted(key, earlier.first, later.first)) continue;
    return {StatusCode::kCorruption,
            fmt::format("nobody has deleted {} between revisions {} and {}", key, earlier.first, later.first)};
  }
  return Status::Ok();
}

bool EtcdLedger::MayLack(int64_t revision) const {
  if (compactions_.upper_bound(revision) != compactions_.end()) return true;
  // A jump ends no later than just after the next revision that is known to exist.
  const auto next = known_.lower_bound(revision);
  const int64_t bound = (next == known_.end() ? highest_ : next->first) + 1;
  const int64_t last_end = bound - bound % EtcdRevisionAt(1);
  return MayEndJump(last_end) && last_end - 1 > revision;
}

bool EtcdLedger::MayBeCompactedTwice(int64_t revision) const {
  return revision <= 0 || std::distance(compactions_.lower_bound(revision), compactions_.end()) > 1;
}

bool EtcdLedger::MayCancelWatcher(int64_t revision) const {
  return compactions_.contains(revision) || MayEndJump(revision);
}

Status EtcdLedger::NoteJump(int64_t& position, int64_t revision) {
  if (!MayEndJump(revision)) return Status::Ok();
  const Keys keys = known_.at(position);
  // The watcher has missed nothing only if every revision that anybody has read in between has the same keys.
  for (auto seen = known_.upper_bound(position); seen != known_.end() && seen->first < revision; ++seen) {
    ORRERY_RETURN_IF_ERROR(NoteKeys(seen->first, keys));
  }
  position = revision - 1;
  return NoteKeys(position, keys);
}

Status EtcdLedger::NoteEvents(const etcdserverpb::WatchResponse& response, int64_t& position) {
  if (response.events().empty()) {
    const int64_t claimed = response.header().revision();
    return Require(claimed == position,
                   fmt::format("a watcher at revision {} is told of progress to {}", position, claimed));
  }
  for (auto event = response.events().begin(); event != response.events().end();) {
    const int64_t revision = event->kv().mod_revision();
    if (revision > position + 1) ORRERY_RETURN_IF_ERROR(NoteJump(position, revision));
    ORRERY_RETURN_IF_ERROR(
        Require(revision == position + 1, fmt::format("a watcher gets revision {} after {}", revision, position)));
    const Keys& before = known_.at(position);
    Keys keys = before;
    for (; event != response.events().end() && event->kv().mod_revision() == revision; ++event) {
      const Bytes& key = event->kv().key();
      const bool has_right_previous =
          !event->has_prev_kv() ||
          (before.contains(key) && EtcdPairText(before.at(key)) == EtcdPairText(event->prev_kv()));
      ORRERY_RETURN_IF_ERROR(
          Require(has_right_previous, "an event has the wrong previous value: " + EtcdPairText(event->prev_kv())));
      if (event->type() == etcdserverpb::Event::PUT) {
        keys[key] = event->kv();
      } else {
        ORRERY_RETURN_IF_ERROR(Require(keys.erase(key) == 1, "an event deletes the absent key " + key));
      }
    }
    ORRERY_RETURN_IF_ERROR(NoteKeys(++position, keys));
  }
  return Status::Ok();
}

}  // namespace orrery
