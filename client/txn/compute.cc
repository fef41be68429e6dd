#include <algorithm>

#include "api/proto/coprocessor.pb.h"
#include "client/txn/snapshot.h"
#include "runtime/base/status_wire.h"

namespace orrery {
namespace {

using Ranges = std::vector<Computation::Range>;

/// What lies before a border, and what from it on. Without a border all lies before.
std::pair<Ranges, Ranges> Part(const Ranges& ranges, const std::optional<Bytes>& border) {
  std::pair<Ranges, Ranges> parts;
  for (const Computation::Range& range : ranges) {
    if (!border || range.begin < *border) {
      parts.first.push_back({.begin = range.begin, .end = border ? std::min(range.end, *border) : range.end});
    }
    if (border && *border < range.end) {
      parts.second.push_back({.begin = std::max(range.begin, *border), .end = range.end});
    }
  }
  return parts;
}

}  // namespace

Status Snapshot::ComputeInRegion(const RegionCaller::Route& route, Computation& part, Bytes& answer,
                                 Deadline deadline) {
  const auto attempt = [&](Locks& locks) -> Status {
    coprocessor::Request request;
    known_.WriteTo(*request.mutable_context());
    request.set_tp(part.type);
    request.set_data(part.data);
    request.set_start_ts(at_.value());
    request.set_paging_size(part.page_rows);
    for (const Computation::Range& range : part.ranges) {
      coprocessor::KeyRange& asked = *request.add_ranges();
      asked.set_start(range.begin);
      asked.set_end(range.end);
    }
    coprocessor::Response response;
    ORRERY_RETURN_IF_ERROR(regions_.Ask(route, StoreMethod::kCoprocessor, request, response, deadline));
    if (response.has_locked()) {
      locks.push_back(response.locked());
      return Status::Ok();
    }
    if (response.data().empty() && !response.other_error().empty()) {
      return StatusFromWire(StatusCode::kInvalidArgument, response.other_error());
    }
    answer = std::move(*response.mutable_data());
    // A page is the beginning of what was asked for, or its end if the request goes backwards.
    Ranges left;
    if (response.has_range()) {
      left = Part(part.ranges, response.range().start()).first;
      std::ranges::move(Part(part.ranges, response.range().end()).second, std::back_inserter(left));
    }
    part.ranges = std::move(left);
    return Status::Ok();
  };
  return UntilClear(attempt, deadline);
}

Result<std::vector<Bytes>> Snapshot::Compute(Computation computation, Deadline deadline) {
  std::vector<Bytes> answers;
  ORRERY_RETURN_IF_ERROR(ComputeEach(std::move(computation), deadline, [&](Bytes answer) -> Result<Deadline> {
    answers.push_back(std::move(answer));
    return deadline;
  }));
  return answers;
}

Status Snapshot::ComputeEach(Computation computation, Deadline deadline, FunctionRef<Result<Deadline>(Bytes)> take) {
  Ranges left = std::move(computation.ranges);
  std::erase_if(left, [](const Computation::Range& range) { return range.begin >= range.end; });
  const Keyspace keyspace = regions_.keyspace();
  const auto step = [&](const RegionCaller::Route& route) -> Status {
    bool has_answer = false;
    auto [lower, upper] = Part(left, computation.reverse ? UserKeyAt(route->region.begin, keyspace).value_or(Bytes())
                                                         : UserKeyAt(route->region.end, keyspace));
    Ranges& here = computation.reverse ? upper : lower;
    computation.ranges = std::move(here);
    Status computed;
    while (!computation.ranges.empty()) {
      Bytes answer;
      computed = ComputeInRegion(route, computation, answer, deadline);
      if (!computed.ok()) break;
      has_answer = true;
      ORRERY_ASSIGN_OR_RETURN(deadline, take(std::move(answer)));
    }
    here = std::move(computation.ranges);
    left = std::move(lower);
    std::ranges::move(upper, std::back_inserter(left));
    const bool has_moved = computed.code() == StatusCode::kEpochNotMatch && has_answer;
    return has_moved ? Status::Ok() : computed;
  };
  while (!left.empty()) {
    const KeyPlace next{.row_key = TxnRow(computation.reverse ? left.back().end : left.front().begin, keyspace),
                        .before = computation.reverse};
    ORRERY_RETURN_IF_ERROR(regions_.AtPlace(next, deadline, step));
  }
  return Status::Ok();
}

}  // namespace orrery
