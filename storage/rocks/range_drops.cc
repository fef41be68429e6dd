#include "storage/rocks/range_drops.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "storage/pending_import.h"
#include "storage/rocks/rocks_core.h"
#include "storage/rocks/table_purge.h"

namespace orrery {
namespace {

/// How long a write or an import waits for earlier readers. Then the rows are deleted one by one, which readers
/// survive.
constexpr TunableDuration kReaderPatience("timeout.storage.drop_readers", seconds(2), milliseconds(1));
constexpr Duration kReaderPause = milliseconds(50);
/// The drops of a round share one checkpoint, and the tables at their common borders are not rewritten.
constexpr TunableSize kDropsPerRound("size.storage.drops", 256);
constexpr Duration kSlowDrop = seconds(2);

}  // namespace

const std::shared_ptr<const DroppedRanges>& RangeDrops::dropped() {
  if (dropped_ != nullptr || drops_.empty()) return dropped_;
  std::vector<KeyRange> ranges;
  for (const Drop& drop : drops_) ranges.insert(ranges.end(), drop.ranges.begin(), drop.ranges.end());
  return dropped_ = std::make_shared<const DroppedRanges>(ranges);
}

Bytes RangeDrops::PutRecord(const std::vector<KeyRange>& ranges, WriteBatch& batch) {
  PendingImport record{.files = {}, .final_batch = WriteBatch().Encoded()};
  for (const KeyRange& range : ranges) record.files.emplace_back().range = range;
  Bytes key(kDropPrefix);
  Encoder(key).BigEndian64(core_.boot).BigEndian64(++records_);
  batch.Put(ColumnFamily::kMeta, key, EncodePendingImport(record));
  return key;
}

void RangeDrops::Begin(Bytes key, std::vector<KeyRange> ranges) {
  for (const KeyRange& range : ranges) ORRERY_ASSERT(IsReplicated(range.family));
  Drop& drop = drops_.emplace_back();
  drop.key = std::move(key);
  drop.ranges = std::move(ranges);
  NoteChanged(drop);
  drop.state = core_.caches.sequence();
  if (worker_.running() || !failure_.ok()) return;
  worker_ = core_.runtime.domain.Spawn("engine: drops", [this] {
    failure_ = Work();
    finished_.NotifyAll();
  });
}

void RangeDrops::NoteChanged(const Drop& drop) {
  dropped_.reset();
  core_.present.reset();
  for (const KeyRange& range : drop.ranges) core_.caches.OnReplaced(range);
}

bool RangeDrops::Blocks(const WriteBatch& batch) {
  if (drops_.empty()) return false;
  const DroppedRanges& closed = *dropped();
  std::vector<KeyRange> wanted;
  batch.ForEach([&](const WriteBatch::Change& change) {
    if (change.kind != WriteBatch::Kind::kPut || !closed.Contains(change.family, change.key)) return;
    wanted.push_back({.family = change.family, .begin = Bytes(change.key), .end = Bytes(change.key) + '\0'});
  });
  return !wanted.empty() && Hurry(DroppedRanges(wanted));
}

bool RangeDrops::Hurry(const DroppedRanges& ranges) {
  bool overlaps = false;
  for (Drop& drop : drops_) {
    if (std::ranges::none_of(drop.ranges, [&](const KeyRange& range) { return ranges.Overlaps(range); })) continue;
    overlaps = true;
    if (!drop.due) drop.due = core_.runtime.clock.Now() + kReaderPatience.Get();
  }
  return overlaps;
}

Status RangeDrops::Clear(std::vector<KeyRange> ranges) {
  const DroppedRanges wanted(ranges);
  if (Hurry(wanted)) ORRERY_PROBE(core_.runtime.probes, "storage.drop.awaited_by_import");
  Begin({}, std::move(ranges));
  while (failure_.ok() && Hurry(wanted)) finished_.Wait();
  return failure_;
}

bool RangeDrops::HasEarlierReaders(const Drop& drop) const {
  return std::ranges::any_of(*drop.large,
                             [&](const KeyRange& range) { return readers_.HasEarlier(drop.state, range); });
}

/// While somebody waits for a drop, the round has no others.
std::vector<RangeDrops::Drops::iterator> RangeDrops::ChooseRound() {
  std::vector<Drops::iterator> round;
  for (const bool is_awaited : {true, false}) {
    for (auto drop = drops_.begin(); drop != drops_.end() && !kDropsPerRound.ReachedBy(round.size()); ++drop) {
      if (drop->due.has_value() != is_awaited) continue;
      if (!drop->large) {
        std::vector<KeyRange> large = drop->ranges;
        std::erase_if(large, [&](const KeyRange& range) { return !IsWorthPurging(core_, range); });
        drop->large = std::move(large);
      }
      if (HasEarlierReaders(*drop)) {
        ORRERY_PROBE(core_.runtime.probes, "storage.drop.waits_for_readers");
        if (!drop->due || core_.runtime.clock.Now() < *drop->due) continue;
        ORRERY_PROBE(core_.runtime.probes, "storage.drop.beside_readers");
        drop->large->clear();
      }
      round.push_back(drop);
    }
    if (!round.empty()) break;
  }
  return round;
}

Status RangeDrops::Work() {
  while (!drops_.empty()) {
    const std::vector<Drops::iterator> round = ChooseRound();
    if (round.empty()) core_.runtime.scheduler.SleepFor(kReaderPause);
    std::vector<KeyRange> large;
    for (const auto& drop : round) large.insert(large.end(), drop->large->begin(), drop->large->end());
    // A snapshot does not keep the rows of a purged table, so its reader would silently miss them.
    for (const auto& drop : round) ORRERY_ASSERT(!HasEarlierReaders(*drop));
    if (!large.empty()) {
      // A purge leaves no deletions behind, so a replay of the log would bring the rows back.
      ORRERY_RETURN_IF_ERROR(core_.log->EndReplay());
      ORRERY_RETURN_IF_ERROR(PurgeTables(core_, large));
      ++core_.reclaims;
    }
    // Legal: this work has no deadline.
    if (!round.empty() && core_.runtime.probes.Buggify("storage.drop.slow", 0.2)) {
      core_.runtime.scheduler.SleepFor(kSlowDrop);
    }
    for (const auto& drop : round) ORRERY_RETURN_IF_ERROR(Finish(drop));
  }
  return Status::Ok();
}

/// The record needs no sync, because a crash that keeps any later row of the ranges also keeps its deletion.
Status RangeDrops::Finish(Drops::iterator drop) {
  for (const KeyRange& range : drop->ranges) ORRERY_RETURN_IF_ERROR(core_.DeleteKeys(range));
  if (!drop->key.empty()) {
    WriteBatch batch;
    batch.Delete(ColumnFamily::kMeta, drop->key);
    ORRERY_RETURN_IF_ERROR(core_.ApplyPatiently(batch));
  }
  NoteChanged(*drop);
  drops_.erase(drop);
  finished_.NotifyAll();
  return Status::Ok();
}

}  // namespace orrery
