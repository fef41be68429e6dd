#include "pd/etcd/etcd_draft.h"

#include <algorithm>
#include <set>
#include <utility>

#include "pd/etcd/etcd_limits.h"
#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

/// More than a batch of requests adds, so that sweeping keeps up.
constexpr TunableSize kSweptVersions("size.pd.etcd.swept_versions", 8192);

}  // namespace

EtcdDraft::EtcdDraft(const EtcdState& base, int64_t floor)
    : base_(base), floor_(floor), head_(base.head()), usage_(base.usage()), lease_count_(base.leases().size()) {}

const EtcdDraft::Entry* EtcdDraft::Find(ByteView key) const {
  const Entry* added = added_.Find(key, head_.revision);
  if (added == nullptr) return base_.FindLive(key, head_.revision);
  return added->second.is_deletion() ? nullptr : added;
}

std::vector<const EtcdDraft::Entry*> EtcdDraft::Scan(EtcdRange range, int64_t revision) const {
  const EtcdHistory& stored = base_.history();
  auto in_stored = stored.index().lower_bound(range.begin);
  auto in_added = added_.index().lower_bound(range.begin);
  std::vector<const Entry*> found;
  while (true) {
    bool takes_stored = in_stored != stored.index().end() && range.Contains(in_stored->first);
    bool takes_added = in_added != added_.index().end() && range.Contains(in_added->first);
    if (!takes_stored && !takes_added) return found;
    if (takes_stored && takes_added) {
      const int order = in_stored->first.compare(in_added->first);
      takes_stored = order <= 0;
      takes_added = order >= 0;
    }
    const Entry* entry = takes_added ? added_.Find(in_added->second, revision) : nullptr;
    if (entry == nullptr && takes_stored) entry = stored.Find(in_stored->second, revision);
    if (entry != nullptr && !entry->second.is_deletion()) found.push_back(entry);
    if (takes_stored) ++in_stored;
    if (takes_added) ++in_added;
    ++scanned_;
    YieldAfterWork();
  }
}

void EtcdDraft::Append(const Entry* before, EtcdVersion version) {
  const uint64_t number = is_open_ ? added_.log().rbegin()->first.number + 1 : 0;
  if (!std::exchange(is_open_, true)) {
    revision_before_open_ = std::exchange(head_.revision, std::max(head_.revision + 1, floor_));
    usage_before_open_ = usage_;
  }
  if (before == nullptr) version.create_revision = head_.revision;
  usage_.Replace(before == nullptr ? nullptr : &before->second, version);
  added_.Append({.revision = head_.revision, .number = number}, std::move(version));
}

Status EtcdDraft::Put(ByteView key, ByteView value, int64_t lease) {
  ORRERY_ASSERT(lease == 0 || TtlOf(lease) > 0);
  const Entry* before = Find(key);
  EtcdVersion version{.key = Bytes(key), .value = Bytes(value), .version = 1, .lease = lease};
  if (before != nullptr) {
    version.create_revision = before->second.create_revision;
    version.version = before->second.version + 1;
  }
  EtcdUsage after = usage_;
  after.Replace(before == nullptr ? nullptr : &before->second, version);
  if (after.bytes > kEtcdBytesMax || after.key_bytes > kEtcdKeyBytesMax) return EtcdNoSpace();
  if (lease != 0) attached_.emplace(lease, key);
  Append(before, std::move(version));
  return Status::Ok();
}

void EtcdDraft::Delete(const Entry& live) {
  Append(&live, {.key = live.second.key});
}

void EtcdDraft::RollBack() {
  if (!std::exchange(is_open_, false)) return;
  added_.Truncate(std::exchange(head_.revision, revision_before_open_));
  usage_ = usage_before_open_;
}

int64_t EtcdDraft::TtlOf(int64_t lease) const {
  for (const std::map<int64_t, int64_t>* leases : {&leases_, &base_.leases()}) {
    if (const auto found = leases->find(lease); found != leases->end()) return found->second;
  }
  return 0;
}

std::vector<int64_t> EtcdDraft::Leases() const {
  std::vector<int64_t> all;
  for (const auto& [lease, ttl] : base_.leases()) {
    if (!leases_.contains(lease)) all.push_back(lease);
  }
  const auto stored = static_cast<ptrdiff_t>(all.size());
  for (const auto& [lease, ttl] : leases_) {
    if (ttl > 0) all.push_back(lease);
  }
  std::inplace_merge(all.begin(), all.begin() + stored, all.end());
  return all;
}

std::vector<const EtcdDraft::Entry*> EtcdDraft::KeysOf(int64_t lease) const {
  std::set<ByteView> candidates;
  for (const EtcdState::Attachments* all : {&base_.attachments(), &attached_}) {
    for (auto each = all->lower_bound({lease, Bytes()}); each != all->end() && each->first == lease; ++each) {
      candidates.insert(each->second);
      YieldAfterWork();
    }
  }
  std::vector<const Entry*> keys;
  for (const ByteView key : candidates) {
    if (const Entry* live = Find(key); live != nullptr && live->second.lease == lease) keys.push_back(live);
    YieldAfterWork();
  }
  return keys;
}

Status EtcdDraft::Grant(int64_t lease, int64_t ttl) {
  ORRERY_ASSERT(lease != 0 && ttl > 0 && TtlOf(lease) == 0);
  if (lease_count_ >= kEtcdLeasesMax) return EtcdNoSpace();
  ++lease_count_;
  leases_[lease] = ttl;
  return Status::Ok();
}

void EtcdDraft::Revoke(int64_t lease) {
  ORRERY_ASSERT(!is_open_ && TtlOf(lease) > 0);
  for (const Entry* live : KeysOf(lease)) {
    Delete(*live);
    YieldAfterWork(WorkOfBytes(live->second.key.size()));
  }
  Commit();
  --lease_count_;
  leases_[lease] = 0;
}

Status EtcdDraft::Compact(int64_t revision) {
  if (revision <= head_.compacted) return EtcdCompacted();
  if (revision > head_.revision) return EtcdFutureRevision();
  head_.compacted = revision;
  return Status::Ok();
}

void EtcdDraft::Tidy(size_t history_bytes_max) {
  const EtcdHistory& history = base_.history();
  size_t obsolete = history.cost() - base_.usage().bytes;
  size_t looked_at = 0;
  int64_t reached = head_.swept;
  auto next = history.log().lower_bound({.revision = reached + 1});
  for (; next != history.log().end(); ++next, ++looked_at) {
    const auto& [at, version] = *next;
    if (at.revision > reached) {
      const bool is_wanted = at.revision <= head_.compacted || obsolete > history_bytes_max;
      if (!is_wanted || kSweptVersions.ReachedBy(looked_at)) break;
      reached = at.revision;
    }
    const Entry* replaced = base_.FindLive(version.key, at.revision - 1);
    const size_t freed =
        (replaced == nullptr ? 0 : replaced->second.cost()) + (version.is_deletion() ? version.cost() : 0);
    obsolete -= std::min(obsolete, freed);
  }
  head_.compacted = std::max(head_.compacted, reached);
  const bool has_caught_up = next == history.log().end() || next->first.revision > head_.compacted;
  head_.swept = has_caught_up ? head_.compacted : reached;
}

bool EtcdDraft::has_changes() const {
  return head_ != base_.head() || !leases_.empty();
}

EtcdCommand EtcdDraft::ToCommand() const {
  ORRERY_ASSERT(!is_open_);
  EtcdCommand command{.head = head_, .leases = leases_, .versions = added_.log()};
  ++command.head.sequence;
  return command;
}

}  // namespace orrery
