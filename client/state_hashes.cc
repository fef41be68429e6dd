#include "client/state_hashes.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <utility>

#include "api/cluster_api.h"
#include "client/caller.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kHashAnswerTimeout = seconds(3);
constexpr Duration kFirstHashPause = milliseconds(10);
constexpr Duration kHashPauseMax = milliseconds(500);

PendingCall RequestHash(Runtime& runtime, RpcClient& rpc, HashedEntry entry, StoreId store, Deadline deadline) {
  clusterpb::StateHashRequest request;
  request.set_region(entry.region.value());
  request.set_index(entry.index.value());
  return Caller(runtime, rpc)
      .Start(store, {ClusterMethod::kStateHash, request.SerializeAsString()},
             deadline.Earlier(Deadline::After(runtime.clock.Now(), kHashAnswerTimeout)));
}

Result<ChecksumResponse> HashIn(const RpcReply& reply) {
  ORRERY_RETURN_IF_ERROR(reply.status);
  ORRERY_ASSIGN_OR_RETURN(const auto state, ParseClusterMessage<clusterpb::StateHashResponse>(reply.payload));
  return ChecksumResponse{.applied = LogIndex(state.index()),
                          .checksum = state.hash(),
                          .pairs = state.pairs(),
                          .pairs_checksum = state.pairs_hash()};
}

/// Nullopt unless one of `stores` leads and all know the request.
std::optional<LogIndex> BeginHashing(Runtime& runtime, RpcClient& rpc, RegionId region, std::span<const StoreId> stores,
                                     Deadline deadline) {
  std::vector<PendingCall> calls;
  for (const StoreId store : stores) calls.push_back(RequestHash(runtime, rpc, {region, LogIndex()}, store, deadline));
  std::optional<LogIndex> index;
  for (PendingCall& call : calls) {
    const Result<ChecksumResponse> begun = HashIn(call.Get());
    if (begun.code() == StatusCode::kVersionMismatch) return std::nullopt;
    if (begun.ok()) index = begun->applied;
  }
  return index;
}

}  // namespace

void CollectStateHashes(Runtime& runtime, RpcClient& rpc, HashedEntry entry, std::span<const StoreId> stores,
                        Deadline deadline, FunctionRef<bool(size_t, const Result<ChecksumResponse>&)> take) {
  ORRERY_ASSERT(entry.index != LogIndex());
  std::vector<size_t> open(stores.size());
  std::iota(open.begin(), open.end(), size_t{0});
  const Status busy = Retry(runtime, {kFirstHashPause, kHashPauseMax}, deadline, [&]() -> NextTry {
    std::vector<std::pair<size_t, PendingCall>> calls;
    for (const size_t i : std::exchange(open, {}))
      calls.emplace_back(i, RequestHash(runtime, rpc, entry, stores[i], deadline));
    Status refusal;
    for (auto& [i, call] : calls) {
      const Result<ChecksumResponse> answer = HashIn(call.Get());
      if (answer.code() == StatusCode::kBusy) {
        open.push_back(i);
        refusal = answer.status();
      } else if (!take(i, answer)) {
        return Status::Ok();
      }
    }
    return open.empty() ? Status::Ok() : NextTry::Later(refusal);
  });
  for (size_t i = 0; !busy.ok() && i < open.size(); ++i) {
    if (!take(open[i], busy)) return;
  }
}

Result<std::vector<ChecksumResponse>> ChecksumReplicas(Runtime& runtime, RpcClient& rpc, RegionId region,
                                                       std::span<const StoreId> stores, Deadline deadline) {
  std::vector<ChecksumResponse> checksums(stores.size());
  Status failure;
  const auto take = [&](size_t i, const Result<ChecksumResponse>& answer) {
    if (answer.ok()) checksums[i] = *answer;
    // It was busy with another hash, has received a snapshot, or is gone. Nothing was changed.
    failure = answer.code() == StatusCode::kCompacted || answer.code() == StatusCode::kTimeout
                  ? Status(StatusCode::kUnavailable, std::string(answer.status().message()))
                  : answer.status();
    failure = failure.Wrap("Checksum of store " + ToString(stores[i]));
    return answer.ok();
  };
  if (const std::optional<LogIndex> index = BeginHashing(runtime, rpc, region, stores, deadline)) {
    CollectStateHashes(runtime, rpc, {region, *index}, stores, deadline, take);
  } else {
    const auto answers = Caller(runtime, rpc)
                             .CallAll(stores, {KvMethod::kChecksum, Encode(ChecksumRequest{.region = region})},
                                      deadline, Decode<ChecksumResponse>);
    for (size_t i = 0; i < stores.size() && failure.ok(); ++i) take(i, answers.at(stores[i]));
  }
  ORRERY_RETURN_IF_ERROR(failure);
  return checksums;
}

}  // namespace orrery
