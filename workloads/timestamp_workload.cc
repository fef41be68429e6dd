#include "workloads/timestamp_workload.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "api/region.h"
#include "client/pd_client.h"
#include "runtime/clock.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "workloads/boundaries.h"

namespace orrery {
namespace {

constexpr double kIdsShare = 0.15;
constexpr uint64_t kAtOnceMax = 12;
constexpr uint64_t kOrdinaryIdsMax = 400;

}  // namespace

uint32_t TimestampWorkload::DrawIdCount(Random& random, uint32_t greatest) {
  if (Boundaries boundaries(random); boundaries.IsDue()) return boundaries.Number<uint32_t>(1, greatest, kIdsMax);
  return static_cast<uint32_t>(1 + random.Skewed(kOrdinaryIdsMax));
}

Operation TimestampWorkload::Draw(uint32_t, Random random) const {
  const bool ids = random.Chance(kIdsShare);
  return Operation{.kind = ids ? OperationKind::kTakeIds : OperationKind::kTakeTimestamps,
                   .detail = ids ? DrawIdCount(random, UINT32_MAX) : 1 + random.Skewed(kAtOnceMax)};
}

void TimestampWorkload::Run(WorkloadClient& client, const Operation& operation) {
  ORRERY_ASSERT(client.pd != nullptr);
  const Deadline deadline = Deadline::After(client.runtime.clock.Now(), client.TimeoutOr(options_.operation_timeout));
  const uint64_t count = std::max<uint64_t>(operation.detail, 1);
  const bool ids = operation.kind == OperationKind::kTakeIds;
  const Status taken = ids ? TakeIds(client, count, deadline) : TakeTimestamps(client, count, deadline);
  outcomes().Count(client, taken);
}

/// Each by a fiber of its own: the client puts them into few requests.
Status TimestampWorkload::TakeTimestamps(WorkloadClient& client, uint64_t count, Deadline deadline) {
  Status first_error;
  TaskGroup asking(client.runtime.domain, "timestamps", static_cast<uint32_t>(count));
  for (uint64_t i = 0; i < count; ++i) {
    asking.Spawn({"timestamp", i}, [&] {
      const Timestamp after = newest_;
      const Result<Timestamp> received = client.pd->GetTimestamp(deadline);
      if (received.ok()) return OnTimestamp(after, *received);
      if (first_error.ok()) first_error = received.status();
    });
  }
  asking.JoinAll();
  return first_error;
}

Status TimestampWorkload::TakeIds(WorkloadClient& client, uint64_t count, Deadline deadline) {
  const Result<uint64_t> first = client.pd->GetIds(static_cast<uint32_t>(count), deadline);
  if (count > kIdsMax && first.code() == StatusCode::kInvalidArgument) return Status::Ok();
  if (count > kIdsMax && first.ok()) Break(fmt::format("a request for {} ids was not refused", count), "ids");
  if (first.ok()) OnIds(*first, count);
  return first.status();
}

void TimestampWorkload::OnTimestamp(Timestamp after, Timestamp received) {
  if (received <= after) {
    Break("timestamp " + ToString(received) + " was asked for after " + ToString(after) + " was received", "order");
  }
  if (!timestamps_.insert(received).second) Break("timestamp " + ToString(received) + " was given out twice", "twice");
  newest_ = std::max(newest_, received);
}

void TimestampWorkload::OnIds(uint64_t first, uint64_t count) {
  const auto [at, fresh] = ids_.emplace(first, first + count);
  const bool meets_next = std::next(at) != ids_.end() && std::next(at)->first < first + count;
  const bool meets_last = at != ids_.begin() && std::prev(at)->second > first;
  if (fresh && !meets_next && !meets_last) return;
  const auto [begin, end] = !fresh ? *at : meets_last ? *std::prev(at) : *std::next(at);
  Break(fmt::format("the placement driver (region {}) gave out the ids {} to {}, but had given out {} to {} before",
                    kPdRegion.value(), first, first + count - 1, begin, end - 1),
        "ids");
}

void TimestampWorkload::Break(const std::string& words, const std::string& kind) {
  if (report_.verdict == LawReport::Verdict::kHolds) report_ = LawReport::Broken("never-again", words, kind);
}

Status TimestampWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(TakeTimestamps(client, 1, deadline).Wrap("the last timestamp"));
  return TakeIds(client, 1, deadline).Wrap("the last id");
}

}  // namespace orrery
