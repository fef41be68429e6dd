#include "server/store/space_watch.h"

#include <algorithm>

#include "api/cluster_api.h"
#include "client/caller.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/disk.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kSpaceInterval = milliseconds(250);
constexpr Duration kSpaceExchangeTimeout = seconds(1);
constexpr Duration kSpaceNoticeValidFor = seconds(3);
constexpr Duration kFileCountInterval = seconds(5);
/// The free space is read again once this part of the reserve was written.
constexpr uint64_t kMeasureEveryPart = 64;
/// An exhausted store still takes appends of this size, so that leaders can be elected and logs be cut.
constexpr size_t kSmallAppendBytes = 1024;
/// What is appended is soon on disk so many times: as log and as rows, each in the write-ahead log and in tables.
constexpr uint64_t kWriteAmplification = 5;

const char* SpaceAdvice(SpaceLevel level) {
  switch (level) {
    case SpaceLevel::kOk: return "the disk has enough free space again";
    case SpaceLevel::kLow: return "the disk is nearly full: delete data or add a store";
    case SpaceLevel::kCritical:
      return "half of the disk reserve is used: replicas stop accepting log entries where their regions can spare them";
    case SpaceLevel::kExhausted: return "the disk reserve is exhausted: free some space on its file system";
  }
  ORRERY_UNREACHABLE("unknown space level");
}

}  // namespace

SpaceLevel LevelOfSpace(uint64_t free_bytes, uint64_t reserve_bytes, SpaceLevel before) {
  if (free_bytes < reserve_bytes / 8) return SpaceLevel::kExhausted;
  if (free_bytes < reserve_bytes / 2 + (before < SpaceLevel::kCritical ? 0 : reserve_bytes / 8))
    return SpaceLevel::kCritical;
  const uint64_t needed = reserve_bytes + (before == SpaceLevel::kOk ? 0 : reserve_bytes / 8);
  return free_bytes < needed ? SpaceLevel::kLow : SpaceLevel::kOk;
}

SpaceWatch::SpaceWatch(Runtime& runtime, Store& store, RpcClient& rpc, uint64_t reserve_bytes)
    : runtime_(runtime), store_(store), rpc_(rpc), reserve_bytes_(reserve_bytes) {
  Measure();
  loop_ = runtime_.domain.Spawn("space watch", [this] { Run(); });
}

void SpaceWatch::RegisterAt(RpcServer& server) {
  server.Register(ClusterMethod::kSpace, MethodName(ClusterMethod::kSpace),
                  [this](const RpcContext& context, ByteView request) -> RpcReply {
                    const auto notice = ParseClusterMessage<clusterpb::SpaceNotice>(request);
                    if (!notice.ok()) return notice.status();
                    if (!IsClientNode(context.from.node)) {
                      Note(StoreId(context.from.node.value()), Incarnation(notice->incarnation()),
                           SpaceLevelOf(notice->level()));
                    }
                    return Notice();
                  });
}

void SpaceWatch::Run() {
  while (true) {
    if (free_bytes_ && !count_files_.running()) {
      count_files_ = runtime_.domain.Spawn("space: files", [this] {
        uint64_t used = 0;
        runtime_.offload.Run(Lane::kBackground, [&] { used = runtime_.disk.UsedBytes(); });
        Measure();
        used_bytes_ = used;
        capacity_bytes_ = used + std::max(free_bytes_.value_or(0), reserve_bytes_) - reserve_bytes_;
        runtime_.scheduler.SleepFor(kFileCountInterval);
      });
    }
    runtime_.scheduler.SleepFor(kSpaceInterval);
    recent_bytes_ /= 2;
    Measure();
    const Instant now = runtime_.clock.Now();
    std::erase_if(others_, [now](const auto& each) { return now - each.second.at > kSpaceNoticeValidFor; });
    has_exchanged_ &= IsAnyShort();
    if (!IsAnyShort() || exchange_.running()) continue;
    exchange_ = runtime_.domain.Spawn("space: exchange", [this] { Exchange(); });
  }
}

SpaceLevel SpaceWatch::Measure() {
  written_at_measure_ = store_.parts().committer.stats().bytes;
  free_bytes_ = runtime_.disk.FreeBytes();
  // Logs may take as much as is still free above the reserve, so they go well before writes are refused. An eighth of
  // the reserve remains for them, because snapshots would need more space than a short log.
  const uint64_t spare_bytes = std::max(free_bytes_.value_or(UINT64_MAX), reserve_bytes_) - reserve_bytes_;
  store_.log_room().SetDiskLimit(std::max(spare_bytes, reserve_bytes_ / 8));
  const SpaceLevel level = LevelOfSpace(free_bytes_.value_or(UINT64_MAX), reserve_bytes_, level_);
  if (std::exchange(level_, level) == level) return level;
  if (level != SpaceLevel::kOk) ORRERY_PROBE(runtime_.probes, "server.space.short");
  ORRERY_LOG(runtime_.log, level == SpaceLevel::kOk ? LogLevel::kInfo : LogLevel::kWarn, "disk",
             "{} ({} MiB free, storage.reserve_bytes is {} MiB)", SpaceAdvice(level), free_bytes_.value_or(0) >> 20,
             reserve_bytes_ >> 20);
  return level;
}

void SpaceWatch::MeasureIfWritten() {
  const uint64_t written = store_.parts().committer.stats().bytes - written_at_measure_;
  if (reserve_bytes_ > 0 && written > reserve_bytes_ / kMeasureEveryPart) Measure();
}

void SpaceWatch::Describe(StoreReport& report) const {
  report.space = level_;
  report.refilling = refilling_;
  if (!free_bytes_ || capacity_bytes_ == 0) return;
  report.capacity_bytes = capacity_bytes_;
  report.free_bytes = std::min(capacity_bytes_, std::max(*free_bytes_, reserve_bytes_) - reserve_bytes_);
}

Bytes SpaceWatch::Notice() const {
  clusterpb::SpaceNotice notice;
  notice.set_incarnation(store_.parts().self.incarnation.value());
  notice.set_level(static_cast<uint32_t>(level_));
  return notice.SerializeAsString();
}

void SpaceWatch::Note(StoreId store, Incarnation incarnation, SpaceLevel level) {
  others_[store] = {.incarnation = incarnation, .level = level, .at = runtime_.clock.Now()};
}

bool SpaceWatch::IsAnyShort() const {
  return level_ != SpaceLevel::kOk ||
         std::ranges::any_of(others_, [](const auto& each) { return each.second.level != SpaceLevel::kOk; });
}

/// Suspends.
void SpaceWatch::Exchange() {
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kSpaceExchangeTimeout);
  std::set<StoreId> stores;
  for (const auto& [region, peer] : store_.peers()) {
    for (const RegionMember& member : peer->region().members) stores.insert(member.life.store);
  }
  stores.erase(store_.parts().self.store);
  for (const auto& [store, notice] :
       Caller(runtime_, rpc_)
           .CallAll(stores, {ClusterMethod::kSpace, Notice()}, deadline, ParseClusterMessage<clusterpb::SpaceNotice>)) {
    if (notice.ok()) Note(store, Incarnation(notice->incarnation()), SpaceLevelOf(notice->level()));
    if (notice.code() == StatusCode::kVersionMismatch) Note(store, Incarnation(), SpaceLevelOf(0));
  }
  has_exchanged_ = true;
}

std::optional<SpaceLevel> SpaceWatch::LevelOf(const StoreLife& store) const {
  if (store == store_.parts().self) return level_;
  const auto found = others_.find(store.store);
  if (found == others_.end()) return has_exchanged_ ? std::nullopt : std::optional(SpaceLevel::kOk);
  const bool is_same = !found->second.incarnation.valid() || found->second.incarnation == store.incarnation;
  return is_same ? std::optional(found->second.level) : std::nullopt;
}

/// Whether the voters that answer and whose level is `below` form a quorum.
bool SpaceWatch::HasMajority(const Peer& peer, SpaceLevel below, bool with_self) const {
  for (const auto votes : {raft::VotesInNew, raft::VotesInOld}) {
    int margin = 0;
    for (const RegionMember& member : peer.region().members) {
      if (!votes(peer.conf().Find(member.peer)->role)) continue;
      const bool counts = (with_self || member.peer != peer.id()) && LevelOf(member.life).value_or(below) < below;
      margin += counts ? 1 : -1;
    }
    if (margin <= 0) return false;
  }
  return true;
}

Status SpaceWatch::CheckWrite(const Peer& peer, bool adds_data) {
  MeasureIfWritten();
  if (!IsAnyShort()) return Status::Ok();
  std::string stores;
  for (const RegionMember& member : peer.region().members) {
    if (member.learner || LevelOf(member.life).value_or(SpaceLevel::kOk) == SpaceLevel::kOk) continue;
    stores += (stores.empty() ? "" : ", ") + ToString(member.life.store);
  }
  if (stores.empty()) return Status::Ok();
  if (level_ == SpaceLevel::kExhausted || !HasMajority(peer, SpaceLevel::kExhausted, true)) {
    return Status(StatusCode::kBusy, "the disk reserve is exhausted on store " + stores + ": free some space there");
  }
  if (!adds_data) return Status::Ok();
  if (!HasMajority(peer, SpaceLevel::kLow, true)) {
    ORRERY_PROBE(runtime_.probes, "server.space.write_refused");
    return Status(StatusCode::kNoSpace, "the disk is nearly full on store " + stores + ": delete data or add a store");
  }
  if (level_ < SpaceLevel::kCritical) return Status::Ok();
  return Status(StatusCode::kBusy, "the leader's disk is nearly full, and another replica is taking over");
}

bool SpaceWatch::HasRoom(const Peer& peer, ReplicaInput input) {
  if (reserve_bytes_ == 0) return true;
  if (level_ == SpaceLevel::kOk && !input.is_snapshot) {
    MeasureIfWritten();
    if (level_ == SpaceLevel::kOk) return true;
  } else {
    Measure();  // Snapshots do not pass the committer.
  }
  // However small a chunk is, its snapshot may be of any size.
  if (!input.is_snapshot && input.bytes <= kSmallAppendBytes) return MayUseReserve(peer, true);
  // A replica that catches up could take more at once than the next measurement shows.
  const bool is_burst = recent_bytes_ > kSmallAppendBytes;
  const uint64_t needed = is_burst ? kWriteAmplification * (recent_bytes_ + input.bytes) : input.bytes;
  if (needed + reserve_bytes_ / 8 > free_bytes_.value_or(UINT64_MAX) || !MayUseReserve(peer, false)) return false;
  recent_bytes_ += input.bytes;
  return true;
}

bool SpaceWatch::MayUseReserve(const Peer& peer, bool is_small) const {
  if (level_ == SpaceLevel::kOk) return true;
  if (!peer.initialised() || !peer.conf().IsVoter(peer.id())) return is_small && level_ == SpaceLevel::kLow;
  if (level_ == SpaceLevel::kLow) return true;
  if (has_exchanged_ && HasMajority(peer, SpaceLevel::kCritical, false)) return false;
  return level_ == SpaceLevel::kCritical || is_small;
}

}  // namespace orrery
