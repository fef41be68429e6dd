#include "pd/service/txn_driver.h"

#include <algorithm>

#include "pd/gc.h"
#include "pd/state/pd_machine.h"
#include "raft/region/error_reply.h"
#include "raft/region/store/store.h"
#include "runtime/base/metrics.h"
#include "runtime/base/parse_digits.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// The safe point moves in steps of this part of the retention: each wakes every region with transactional data.
constexpr int64_t kStepsPerRetention = 2;
/// Bounds the wait for the first safe point, which starts again with every restart.
constexpr Duration kFirstSafePointDelayMax = minutes(10);
/// Collection counts as blocked after so long without progress, and a store's report is valid for so long.
constexpr Duration kGcBlockedAfter = seconds(30);
constexpr size_t kListedRegionsMax = 8;

/// A time that timestamps have surely reached.
uint64_t ReachedMs(const PdState& state) {
  return std::max(state.timestamps_below_ms(), TimestampOracle::kWindowMs) - TimestampOracle::kWindowMs;
}

}  // namespace

TxnDriver::TxnDriver(const Parts& parts) : parts_(parts), started_(parts.runtime.clock.Now()), progressed_(started_) {}

void TxnDriver::RegisterAt(RpcServer& server) {
  const auto answer = [this](const auto& decoded, auto hear) -> RpcReply {
    if (!decoded.ok()) return Status(StatusCode::kInvalidArgument, std::string(decoded.status().message()));
    const auto heard = (this->*hear)(*decoded);
    return heard.ok() ? RpcReply(Encode(*heard)) : ErrorReply(parts_.store, kPdRegion, heard.status());
  };
  server.Register(
      TxnDriverMethod::kWait, MethodName(TxnDriverMethod::kWait),
      [answer](const RpcContext&, ByteView bytes) { return answer(DecodeWaitReport(bytes), &TxnDriver::HearWait); });
  server.Register(TxnDriverMethod::kGarbage, MethodName(TxnDriverMethod::kGarbage),
                  [answer](const RpcContext&, ByteView bytes) {
                    return answer(DecodeGarbageReport(bytes), &TxnDriver::HearGarbage);
                  });
  server.Register(TxnDriverMethod::kReportGcBlockers, MethodName(TxnDriverMethod::kReportGcBlockers),
                  [this](const RpcContext& context, ByteView bytes) -> RpcReply {
                    if (const Status begun = Begin(); !begun.ok()) return ErrorReply(parts_.store, kPdRegion, begun);
                    const Result<Sentences> report = DecodePd<Sentences>(bytes);
                    if (!report.ok())
                      return Status(StatusCode::kInvalidArgument, std::string(report.status().message()));
                    store_blockers_[context.from.node] = {.received = parts_.runtime.clock.Now(),
                                                          .sentences = report->sentences};
                    return RpcReply(Bytes());
                  });
  server.Register(TxnDriverMethod::kGcBlockers, MethodName(TxnDriverMethod::kGcBlockers),
                  [this](const RpcContext&, ByteView) -> RpcReply {
                    if (const Status begun = Begin(); !begun.ok()) return ErrorReply(parts_.store, kPdRegion, begun);
                    return RpcReply(EncodePd(Sentences{Blockers()}));
                  });
}

const PdState& TxnDriver::State() const {
  return parts_.store.Find(kPdRegion)->machine_as<PdMachine>().state();
}

Status TxnDriver::Begin() {
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "this process does not lead the placement driver");
  const Term term = parts_.store.Find(kPdRegion)->term();
  if (term == term_) return Status::Ok();
  term_ = term;
  waits_ = txn::WaitGraph();
  resolved_ = ResolvedMarks();
  removable_ = Timestamp();
  progressed_ = parts_.runtime.clock.Now();
  store_blockers_.clear();
  return Status::Ok();
}

Result<WaitCircle> TxnDriver::HearWait(const WaitReport& report) {
  ORRERY_RETURN_IF_ERROR(Begin());
  if (report.ends) {
    waits_.Remove(report.wait);
    return WaitCircle();
  }
  const Instant now = parts_.runtime.clock.Now();
  const auto remaining = milliseconds(std::min<uint64_t>(report.remaining_ms, 60'000));
  return waits_.Add(report.wait, now, now + remaining);
}

Result<GarbageOrders> TxnDriver::HearGarbage(const GarbageReport& report) {
  ORRERY_RETURN_IF_ERROR(Begin());
  Timestamp reported;
  for (const GarbageReport::RegionState& state : report.regions) {
    // Only the version that was reported tells which keys are meant.
    const RegionReport* known = parts_.leader.coordinator()->view().regions().Find(state.region);
    if (known != nullptr && known->region.epoch.version == state.version) {
      resolved_.Raise(known->region.begin, known->region.end, state.resolved);
    }
    reported = std::max(reported, state.resolved);
  }
  // Legal: without notice, clients only get a less specific error.
  const bool tikv_clients = parts_.tikv_clients && !parts_.runtime.probes.Buggify("server.garbage.no_notice", 0.9);
  RaiseSafePoint(tikv_clients);
  ORRERY_RETURN_IF_ERROR(Begin());
  const Instant now = parts_.runtime.clock.Now();
  const Timestamp wanted = SafePointForStores(State().gc_safe_point());
  // An earlier leader has given notice of what a store reports.
  notice_.Enforce(tikv_clients ? std::min(reported, wanted) : wanted);
  notice_.Publish(wanted, now);
  const Timestamp safe = notice_.enforced();
  const Timestamp removable = std::max(removable_, std::min(safe, resolved_.Least()));
  if (removable > removable_ || removable == safe) progressed_ = now;
  removable_ = removable;
  LogBlockers();
  return GarbageOrders{.safe = safe, .removable = removable_};
}

/// The process's own copy of the cluster's value may be seconds old, and what is collected does not come back.
Duration TxnDriver::Retention() const {
  const SettingValue* const decided = FindValue(State().settings(), "versions_kept_ms");
  const std::optional<uint32_t> ms = decided == nullptr ? std::nullopt : ParseDigits<uint32_t>(decided->text);
  return ms ? milliseconds(*ms) : parts_.retention;
}

uint64_t TxnDriver::RetainedSinceMs() const {
  const uint64_t now_ms = ReachedMs(State());
  return now_ms - std::min(now_ms, static_cast<uint64_t>(Retention() / milliseconds(1)));
}

const ServiceSafePoint* TxnDriver::HoldingService() const {
  const ServiceSafePoint* least = LeastServiceSafePoint(State(), ReachedMs(State()));
  return least != nullptr && PhysicalMs(least->safe_point) < RetainedSinceMs() ? least : nullptr;
}

std::vector<std::string> TxnDriver::Blockers() const {
  const Instant now = parts_.runtime.clock.Now();
  std::vector<std::string> blockers;
  for (const auto& [store, report] : store_blockers_) {
    if (now - report.received > kGcBlockedAfter) continue;
    blockers.insert(blockers.end(), report.sentences.begin(), report.sentences.end());
  }
  if (!blockers.empty() || removable_ == notice_.enforced() || now - progressed_ < kGcBlockedAfter) return blockers;
  RegionId listed;  // One region may span several ranges.
  resolved_.VisitAtMost(removable_, [&](ByteView begin, ByteView end) {
    parts_.leader.coordinator()->view().regions().VisitFrom(begin, [&](const RegionReport& report) {
      const Region& region = report.region;
      if (!RangesOverlap(region.begin, region.end, begin, end)) return false;
      if (std::exchange(listed, region.id) == region.id) return true;
      blockers.push_back(fmt::format("region {}: no leader has reported its old locks as resolved", region.id.value()));
      return blockers.size() < kListedRegionsMax;
    });
    return blockers.size() < kListedRegionsMax;
  });
  if (blockers.empty()) blockers.emplace_back("some key ranges have no known region");
  return blockers;
}

/// Logs changes only.
void TxnDriver::LogBlockers() {
  const ServiceSafePoint* holder = HoldingService();
  const std::string service = holder == nullptr ? "" : holder->service;
  if (holder != nullptr && service != logged_service_) {
    ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "gc", "service {} holds the safe point back; see ctl gc list",
               Printable(service));
  }
  logged_service_ = service;
  std::vector<std::string> blockers = Blockers();
  if (blockers == logged_blockers_) return;
  for (const std::string& blocker : blockers) {
    ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "gc", "collection is blocked: {}", blocker);
  }
  if (blockers.empty()) ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "gc", "collection is no longer blocked");
  logged_blockers_ = std::move(blockers);
}

void TxnDriver::WriteMetrics(MetricsText& text) {
  if (!Begin().ok()) return;
  const uint64_t now_ms = ReachedMs(State());
  const uint64_t safe_ms = std::min(now_ms, PhysicalMs(State().gc_safe_point()));
  text.Gauge("orrery_gc_safe_point_age_seconds", "Age of the safe point; 0 while there is none.");
  text.Add(safe_ms == 0 ? 0 : (now_ms - safe_ms) / 1000);
  text.Gauge("orrery_gc_backlog_seconds", "How far the removal of old versions is behind the safe point.");
  text.Add(removable_ == Timestamp() ? 0 : (safe_ms - std::min(safe_ms, PhysicalMs(removable_))) / 1000);
  text.Gauge("orrery_gc_held_by_service", "1 while a service keeps versions beyond the configured retention.");
  text.Add(HoldingService() == nullptr ? 0 : 1);
  text.Gauge("orrery_gc_blocked", "1 while a lock or a region prevents the removal of old versions.");
  text.Add(Blockers().empty() ? 0 : 1);
}

/// Suspends if there is something to do.
void TxnDriver::RaiseSafePoint(bool tikv_clients) {
  const PdState& state = State();
  // A new cluster has nothing to collect, and a safe point from before its creation would only turn services away.
  const bool just_started = parts_.runtime.clock.Now() - started_ < std::min(Retention(), kFirstSafePointDelayMax);
  if (raising_ || (tikv_clients && just_started && state.gc_safe_point() == Timestamp())) return;
  const auto retention_ms = static_cast<uint64_t>(Retention() / milliseconds(1));
  const uint64_t wanted_ms = RetainedSinceMs();
  if (wanted_ms < PhysicalMs(state.gc_safe_point()) + retention_ms / kStepsPerRetention) return;
  raising_ = true;
  // Refused, or held back by a service, it is tried again with the next report.
  parts_.leader.TryRaiseGcSafePoint(MakeTimestamp(wanted_ms, 0)).IgnoreError();
  raising_ = false;
}

}  // namespace orrery
