#include "txn/change_index.h"

#include <algorithm>

#include "raft/region/store/changed_regions.h"
#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"
#include "txn/mvcc/version_key.h"

namespace orrery::txn {
namespace {

constexpr TunableSize kSeedStepsMax("size.txn.change_index.seed_steps", 16384);
constexpr TunableSize kFindStepsMax("size.txn.change_index.find_steps", 4096);
constexpr TunableSize kHintsMax("size.txn.change_index.hints", size_t{1} << 20);

}  // namespace

size_t BytesOfHint(const ChangeHint& hint) {
  constexpr size_t kNodeBytes = 80;
  return kNodeBytes + hint.row_key.size();
}

ChangeIndex::Visit::Visit(ChangeIndex& index, ByteView first, ByteView last) : index_(&index) {
  ++index.visits_;
  if (index.changed_ == nullptr) return;
  if (!last.empty() && (last < index.keys_.begin || index.keys_.end <= first)) return;
  index.was_followed_ = true;  // Its feeds are about to ask.
  index.EndQuiet();
}

ChangeIndex::Visit::~Visit() {
  if (index_ != nullptr) --index_->visits_;
}

ChangeIndex::Write::Write(ChangeIndex& index, std::span<const RowChange> rows)
    : index_(index), generation_(index.generation_) {
  ++index.writes_;
  if (index.budget_ == nullptr) return;
  for (const RowChange& row : rows) {
    if (!index.keys_.Contains(row.key)) continue;
    ORRERY_ASSERT(index.changed_ == nullptr);
    index.was_written_ = true;
    ++index.budget_->activity;
    if (row.family != ColumnFamily::kWrite || !row.value) continue;
    const VersionKeyParts parts = *ParseVersionKey(row.key);
    index.Note({.commit = parts.at, .row_key = Bytes(parts.row_key)});
  }
}

ChangeIndex::Write::~Write() {
  --(generation_ == index_.generation_ ? index_.writes_ : index_.earlier_writes_);
}

void ChangeIndex::Follow(const KeySpan& keys, Timestamp from, const std::shared_ptr<ChangeBudget>& budget) {
  was_followed_ = true;
  KeySpan wanted = keys;
  if (budget_ != nullptr) {
    if (keys_.begin <= keys.begin && keys.end <= keys_.end) return;
    wanted = {.begin = std::min(keys.begin, keys_.begin), .end = std::max(keys.end, keys_.end)};
  }
  EndQuiet();
  Drop();
  budget_ = budget;
  ++budget_->activity;
  keys_ = unseeded_ = wanted;
  floor_ = from;
}

bool ChangeIndex::KeepIfFollowed(bool keeps_quiet) {
  if (std::exchange(was_followed_, false) || (keeps_quiet && changed_ != nullptr)) return budget_ != nullptr;
  EndQuiet();
  Drop();
  return false;
}

bool ChangeIndex::BeginQuiet(Timestamp at, ChangedRegions& changed, RegionId region) {
  ORRERY_ASSERT(is_seeded() && floor_ <= at);
  if (visits_ > 0 || (!hints_.empty() && hints_.rbegin()->commit > at)) return false;
  changed_ = &changed;
  region_ = region;
  return true;
}

void ChangeIndex::EndQuiet() {
  if (changed_ != nullptr) std::exchange(changed_, nullptr)->Note(region_);
}

void ChangeIndex::Drop() {
  ++generation_;
  earlier_writes_ += std::exchange(writes_, 0);
  if (budget_ == nullptr) return;
  hints_.clear();
  budget_->bytes -= std::exchange(bytes_, 0);
  ++budget_->activity;
  budget_ = nullptr;
}

void ChangeIndex::Note(ChangeHint hint) {
  if (hint.commit <= floor_) return;
  const size_t bytes = BytesOfHint(hint);
  if (!hints_.insert(std::move(hint)).second) return;
  bytes_ += bytes;
  budget_->bytes += bytes;
  while (!hints_.empty() && (budget_->bytes > budget_->bytes_max || kHintsMax.ReachedBy(hints_.size() - 1))) {
    ForgetUpTo(hints_.begin()->commit);
  }
}

void ChangeIndex::ForgetUpTo(Timestamp commit) {
  while (!hints_.empty() && hints_.begin()->commit <= commit) {
    const size_t bytes = BytesOfHint(*hints_.begin());
    floor_ = std::max(floor_, hints_.begin()->commit);
    bytes_ -= bytes;
    budget_->bytes -= bytes;
    hints_.erase(hints_.begin());
  }
}

/// Versions above any present timestamp count too: an earlier leader may have committed ahead of the time.
Status ChangeIndex::Seed(Leadership& leadership) {
  ORRERY_ASSERT(may_seed());
  const uint64_t generation = generation_;
  const RegionSnapshot snapshot = leadership.Snapshot();
  Bytes next = unseeded_.end;
  const std::unique_ptr<EngineIterator> row = snapshot.ScanRecent(unseeded_.begin, unseeded_.end, floor_.value());
  row->BypassCache();
  Bytes key;
  size_t steps = 0;
  for (row->SeekToFirst(); row->Valid() && generation == generation_; row->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(row->key()));
    if (kSeedStepsMax.ReachedBy(steps++)) {
      next = parts.row_key;
      if (next != key) break;
      // A step cannot end among the versions of a key, so the older ones are given up.
      floor_ = std::max(floor_, parts.at);
      ORRERY_ASSIGN_OR_RETURN(next, NextRowKey(key));
      break;
    }
    key = parts.row_key;
    if (parts.at > floor_) Note({.commit = parts.at, .row_key = key});
    YieldAfterWork();
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  if (generation == generation_) unseeded_.begin = std::max(unseeded_.begin, next);
  return Status::Ok();
}

bool ChangeIndex::Covers(const ChangeArea& area) const {
  return is_seeded() && floor_ <= area.from && keys_.begin <= area.keys.begin && area.keys.end <= keys_.end;
}

std::vector<ChangeHint> ChangeIndex::Find(ChangeArea& area) const {
  ORRERY_ASSERT(Covers(area));
  return FindHints(hints_, area);
}

std::vector<ChangeHint> FindHints(const std::set<ChangeHint>& hints, ChangeArea& area) {
  std::vector<ChangeHint> found;
  auto hint = hints.lower_bound({area.from.Next(), area.keys.begin});
  const auto first = hint;
  for (size_t steps = 0; hint != hints.end() && hint->commit <= area.to; ++steps) {
    const bool is_exhausted = kFindStepsMax.ReachedBy(steps);
    if (is_exhausted && hint->commit != first->commit) {
      area.to = hint->commit.Previous();
      while (!found.empty() && found.back().commit > area.to) found.pop_back();
      break;
    }
    if (!area.keys.Contains(hint->row_key)) {
      hint = hints.lower_bound({hint->row_key < area.keys.begin ? hint->commit : hint->commit.Next(), area.keys.begin});
    } else if (is_exhausted && !found.empty()) {
      area.to = hint->commit;
      area.keys.end = hint->row_key;
      break;
    } else {
      found.push_back(*hint++);
    }
  }
  CountWork(found.size() / 4);
  return found;
}

}  // namespace orrery::txn
