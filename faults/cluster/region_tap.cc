#include "faults/cluster/region_tap.h"

#include <google/protobuf/io/coded_stream.h>

#include <utility>

#include "api/kv_api.h"
#include "api/methods.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery::faults {
namespace {

bool IsForPlacementDriver(uint16_t method) {
  return method >= static_cast<uint16_t>(PdMethod::kRegister) && method < static_cast<uint16_t>(TrafficMethod::kReport);
}

/// Every StoreMethod's request begins with its context, and that with the region's id. Invalid if there is none.
RegionId RegionOf(const RpcRequestFrame& request) {
  constexpr uint32_t kFirstMessageTag = 0x0a;
  constexpr uint32_t kFirstNumberTag = 0x08;
  if (request.method.number() < static_cast<uint16_t>(StoreMethod::kRawGet)) return {};
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(request.payload.data()),
                                               static_cast<int>(request.payload.size()));
  uint32_t context_bytes = 0;
  uint64_t id = 0;
  const bool found = input.ReadTag() == kFirstMessageTag && input.ReadVarint32(&context_bytes) && context_bytes > 0 &&
                     input.ReadTag() == kFirstNumberTag && input.ReadVarint64(&id);
  return found ? RegionId(id) : RegionId();
}

/// An empty `end` is the end of all keys.
bool HoldsKeyBefore(const Region& region, const Bytes& end) {
  if (end.empty()) return region.end.empty();
  return region.begin < end && (region.end.empty() || end <= region.end);
}

}  // namespace

void RegionTap::Send(Endpoint to, Channel channel, Bytes message) {
  ++sent_;
  const Result<RpcRequestFrame> request = DecodeRpcRequest(message);
  if (const RegionId region = request.ok() ? RegionOf(*request) : RegionId(); region.valid()) {
    last_named_[region] = sent_;
  } else if (request.ok() && request->method == RpcMethod(KvMethod::kRegions)) {
    if (const Result<RegionsRequest> keys = Decode<RegionsRequest>(request->payload); keys.ok())
      last_looked_up_[keys->end] = sent_;
  } else if (!request.ok() || !IsForPlacementDriver(request->method.number())) {
    last_unplaced_ = sent_;
  }
  inner_.Send(to, channel, std::move(message));
}

std::optional<std::set<RegionId>> RegionTap::RegionsSince(uint64_t mark,
                                                          const std::map<RegionId, Region>& regions) const {
  if (sent_ == mark || last_unplaced_ > mark) return std::nullopt;
  std::set<RegionId> needed;
  for (const auto& [region, at] : last_named_) {
    if (at > mark) needed.insert(region);
  }
  for (const auto& [end, at] : last_looked_up_) {
    if (at <= mark) continue;
    for (const auto& [id, region] : regions) {
      if (HoldsKeyBefore(region, end)) needed.insert(id);
    }
  }
  return needed;
}

}  // namespace orrery::faults
