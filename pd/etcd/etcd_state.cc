#include "pd/etcd/etcd_state.h"

namespace orrery {

void EtcdUsage::Replace(const EtcdVersion* before, const EtcdVersion& after) {
  if (before != nullptr) {
    bytes -= before->cost();
    key_bytes -= before->key_cost();
  }
  if (after.is_deletion()) return;
  bytes += after.cost();
  key_bytes += after.key_cost();
}

Result<EtcdState> EtcdState::FromRows(EtcdCommand rows) {
  EtcdState state;
  ORRERY_RETURN_IF_ERROR(state.CheckFollows(rows));
  state.Take(rows, [](ByteView, std::optional<ByteView>) {});
  state.head_ = rows.head;
  return state;
}

const EtcdHistory::Entry* EtcdState::FindLive(ByteView key, int64_t revision) const {
  const EtcdHistory::Entry* entry = history_.Find(key, revision);
  return entry == nullptr || entry->second.is_deletion() ? nullptr : entry;
}

int64_t EtcdState::RevisionAfterJump(int64_t revision) const {
  if (revision <= std::max(head_.compacted, EtcdHead().revision)) return 0;
  // Every revision that is not compacted has a version.
  const auto next = history_.log().lower_bound({.revision = revision});
  return next != history_.log().end() && next->first.revision > revision + 1 ? next->first.revision : 0;
}

Status EtcdState::CheckFollows(const EtcdCommand& command) const {
  const EtcdHead& next = command.head;
  const bool only_rises =
      next.revision >= head_.revision && next.compacted >= head_.compacted && next.swept >= head_.swept;
  const bool is_ordered = next.swept <= next.compacted && next.compacted <= next.revision;
  const EtcdHistory::Log& versions = command.versions;
  const bool covers_versions = versions.empty() || (versions.begin()->first.revision > head_.revision &&
                                                    versions.rbegin()->first.revision <= next.revision);
  if (only_rises && is_ordered && covers_versions) return Status::Ok();
  return {StatusCode::kCorruption, "the revisions of etcd's keys are out of order"};
}

void EtcdState::Take(EtcdCommand& command, RowSink rows) {
  for (const auto& [lease, ttl] : command.leases) {
    if (ttl > 0) {
      leases_[lease] = ttl;
      rows(EtcdLeaseRow(lease), EncodeEtcdRow(ttl));
    } else if (leases_.erase(lease) > 0) {
      rows(EtcdLeaseRow(lease), std::nullopt);
    }
  }
  for (auto& [at, version] : command.versions) {
    const EtcdHistory::Entry* before = FindLive(version.key, at.revision);
    usage_.Replace(before == nullptr ? nullptr : &before->second, version);
    if (before != nullptr && before->second.lease != 0) attachments_.erase({before->second.lease, version.key});
    if (!version.is_deletion() && version.lease != 0) attachments_.emplace(version.lease, version.key);
    rows(EtcdVersionRow(at), EncodeEtcdRow(version));
    history_.Append(at, std::move(version));
  }
}

Status EtcdState::Apply(EtcdCommand command, RowSink rows) {
  if (command.head.sequence != head_.sequence + 1) return {StatusCode::kConflict, "etcd's keys have changed since"};
  ORRERY_RETURN_IF_ERROR(CheckFollows(command));
  Take(command, rows);
  if (command.head.swept > head_.swept) {
    history_.Sweep(head_.swept, command.head.swept,
                   [rows](EtcdPosition at) { rows(EtcdVersionRow(at), std::nullopt); });
  }
  head_ = command.head;
  rows(kEtcdHeadRow, EncodeEtcdRow(head_));
  return Status::Ok();
}

void EtcdState::VisitRows(RowSink visit) const {
  if (head_ != EtcdHead()) visit(kEtcdHeadRow, EncodeEtcdRow(head_));
  for (const auto& [lease, ttl] : leases_) visit(EtcdLeaseRow(lease), EncodeEtcdRow(ttl));
  for (const auto& [at, version] : history_.log()) visit(EtcdVersionRow(at), EncodeEtcdRow(version));
}

}  // namespace orrery
