#include "pd/etcd/etcd_keys.h"

#include <algorithm>
#include <compare>
#include <vector>

#include "pd/etcd/etcd_limits.h"
#include "runtime/base/assert.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

using EtcdEntry = EtcdHistory::Entry;

bool PassesFilters(const etcdserverpb::RangeRequest& request, const EtcdEntry& entry) {
  const auto is_within = [](int64_t value, int64_t low, int64_t high) {
    return value >= low && (high == 0 || value <= high);
  };
  return is_within(entry.first.revision, request.min_mod_revision(), request.max_mod_revision()) &&
         is_within(entry.second.create_revision, request.min_create_revision(), request.max_create_revision());
}

/// `entries` are in the order of their keys, and equal ones stay so.
void SortAsRequested(const etcdserverpb::RangeRequest& request, std::vector<const EtcdEntry*>& entries) {
  using Request = etcdserverpb::RangeRequest;
  const bool descends = request.sort_order() == Request::DESCEND;
  if (request.sort_target() == Request::KEY) {
    if (descends) std::ranges::reverse(entries);
    return;
  }
  const auto is_less = [target = request.sort_target()](const EtcdEntry& left, const EtcdEntry& right) {
    switch (target) {
      case Request::VERSION: return left.second.version < right.second.version;
      case Request::CREATE: return left.second.create_revision < right.second.create_revision;
      case Request::MOD: return left.first.revision < right.first.revision;
      default: return left.second.value < right.second.value;
    }
  };
  constexpr size_t kComparisonsPerUnit = 8;
  size_t comparisons = 0;
  std::stable_sort(entries.begin(), entries.end(), [&](const EtcdEntry* left, const EtcdEntry* right) {
    if (++comparisons % kComparisonsPerUnit == 0) YieldAfterWork();
    return descends ? is_less(*right, *left) : is_less(*left, *right);
  });
}

bool Satisfies(const etcdserverpb::Compare& compare, const EtcdEntry& entry) {
  using Compare = etcdserverpb::Compare;
  std::strong_ordering order = std::strong_ordering::equal;
  switch (compare.target()) {
    case Compare::VERSION: order = entry.second.version <=> compare.version(); break;
    case Compare::CREATE: order = entry.second.create_revision <=> compare.create_revision(); break;
    case Compare::MOD: order = entry.first.revision <=> compare.mod_revision(); break;
    case Compare::VALUE: order = entry.second.value <=> compare.value(); break;
    case Compare::LEASE: order = entry.second.lease <=> compare.lease(); break;
    default: break;
  }
  switch (compare.result()) {
    case Compare::EQUAL: return std::is_eq(order);
    case Compare::GREATER: return std::is_gt(order);
    case Compare::LESS: return std::is_lt(order);
    case Compare::NOT_EQUAL: return std::is_neq(order);
    default: return true;
  }
}

/// One request. Its comparisons and checks all see the state before it, as in etcd.
class EtcdKeysRequest {
 public:
  explicit EtcdKeysRequest(EtcdDraft& draft)
      : draft_(draft), began_at_(draft.revision()), scanned_before_(draft.scanned()) {}

  Status Run(const etcdcallpb::Call& call, etcdcallpb::Reply& reply) {
    if (call.has_range()) return Range(call.range(), *reply.mutable_range());
    if (call.has_put()) return Put(call.put(), *reply.mutable_put());
    if (call.has_delete_range()) return Delete(call.delete_range(), *reply.mutable_delete_range());
    ORRERY_ASSERT(call.has_txn());
    ORRERY_RETURN_IF_ERROR(ChooseBranches(call.txn(), *reply.mutable_txn()));
    return RunSteps();
  }

 private:
  struct Step {
    const etcdserverpb::RequestOp& request;
    etcdserverpb::ResponseOp& response;
  };

  Result<std::vector<const EtcdEntry*>> Scan(EtcdRange range, int64_t revision) const {
    if (draft_.scanned() - scanned_before_ < kEtcdScannedKeysMax) return draft_.Scan(range, revision);
    return Status(StatusCode::kNoSpace, "the request would examine more than 250,000 keys");
  }

  Result<bool> Holds(const etcdserverpb::Compare& compare) const {
    ORRERY_ASSIGN_OR_RETURN(const auto entries, Scan({compare.key(), compare.range_end()}, began_at_));
    if (entries.empty()) return compare.target() != etcdserverpb::Compare::VALUE && Satisfies(compare, EtcdEntry());
    return std::ranges::all_of(entries, [&](const EtcdEntry* entry) { return Satisfies(compare, *entry); });
  }

  Status ChooseBranches(const etcdserverpb::TxnRequest& txn, etcdserverpb::TxnResponse& response) {
    response.mutable_header();
    bool holds = true;
    for (int i = 0; holds && i < txn.compare_size(); ++i) {
      ORRERY_ASSIGN_OR_RETURN(holds, Holds(txn.compare(i)));
    }
    response.set_succeeded(holds);
    for (const etcdserverpb::RequestOp& op : response.succeeded() ? txn.success() : txn.failure()) {
      etcdserverpb::ResponseOp& answer = *response.add_responses();
      if (op.has_request_txn()) {
        ORRERY_RETURN_IF_ERROR(ChooseBranches(op.request_txn(), *answer.mutable_response_txn()));
      } else {
        steps_.push_back({op, answer});
      }
    }
    return Status::Ok();
  }

  Status RunSteps() {
    for (const Step& step : steps_) {
      if (!step.request.has_request_put()) continue;
      ORRERY_RETURN_IF_ERROR(CheckExists(step.request.request_put()));
      ORRERY_RETURN_IF_ERROR(CheckLease(step.request.request_put()));
    }
    for (const auto& [op, answer] : steps_) {
      if (op.has_request_range()) {
        ORRERY_RETURN_IF_ERROR(Range(op.request_range(), *answer.mutable_response_range()));
      } else if (op.has_request_put()) {
        ORRERY_RETURN_IF_ERROR(Put(op.request_put(), *answer.mutable_response_put()));
      } else {
        ORRERY_RETURN_IF_ERROR(Delete(op.request_delete_range(), *answer.mutable_response_delete_range()));
      }
    }
    return Status::Ok();
  }

  Status CheckExists(const etcdserverpb::PutRequest& put) const {
    const bool needs_key = put.ignore_value() || put.ignore_lease();
    return needs_key && draft_.Find(put.key()) == nullptr ? EtcdKeyNotFound() : Status::Ok();
  }

  Status CheckLease(const etcdserverpb::PutRequest& put) const {
    return put.lease() != 0 && draft_.TtlOf(put.lease()) == 0 ? EtcdLeaseNotFound() : Status::Ok();
  }

  Status Return(const EtcdEntry& entry, etcdserverpb::KeyValue& out, bool with_value = true) {
    const size_t bytes = with_value ? entry.second.cost() : entry.second.key_cost();
    returned_bytes_ += bytes;
    if (returned_bytes_ > kEtcdResponseBytesMax) return {StatusCode::kNoSpace, "the response would exceed 32 MiB"};
    ToProto(entry, out, with_value);
    YieldAfterWork(WorkOfBytes(bytes));
    return Status::Ok();
  }

  Status Range(const etcdserverpb::RangeRequest& request, etcdserverpb::RangeResponse& response) {
    if (request.revision() > began_at_) return EtcdFutureRevision();
    const int64_t revision = request.revision() > 0 ? request.revision() : draft_.revision();
    if (draft_.Lacks(revision)) return EtcdCompacted();
    ORRERY_ASSIGN_OR_RETURN(auto entries, Scan({request.key(), request.range_end()}, revision));
    response.mutable_header()->set_revision(draft_.revision());
    response.set_count(static_cast<int64_t>(entries.size()));
    if (request.count_only()) return Status::Ok();
    std::erase_if(entries, [&](const EtcdEntry* entry) { return !PassesFilters(request, *entry); });
    SortAsRequested(request, entries);
    response.set_more(request.limit() > 0 && entries.size() > static_cast<uint64_t>(request.limit()));
    if (response.more()) entries.resize(static_cast<size_t>(request.limit()));
    for (const EtcdEntry* entry : entries)
      ORRERY_RETURN_IF_ERROR(Return(*entry, *response.add_kvs(), !request.keys_only()));
    return Status::Ok();
  }

  Status Put(const etcdserverpb::PutRequest& request, etcdserverpb::PutResponse& response) {
    ORRERY_RETURN_IF_ERROR(CheckLease(request));
    ORRERY_RETURN_IF_ERROR(CheckExists(request));
    ByteView value = request.value();
    int64_t lease = request.lease();
    if (const EtcdEntry* before = draft_.Find(request.key())) {
      if (request.prev_kv()) ORRERY_RETURN_IF_ERROR(Return(*before, *response.mutable_prev_kv()));
      if (request.ignore_value()) value = before->second.value;
      if (request.ignore_lease()) lease = before->second.lease;
    }
    // Kept values are logged again, so a short request could make a long entry.
    put_bytes_ += value.size();
    if (put_bytes_ > kEtcdRequestBytesMax) return EtcdError(StatusCode::kInvalidArgument, "request is too large");
    ORRERY_RETURN_IF_ERROR(draft_.Put(request.key(), value, lease));
    response.mutable_header()->set_revision(draft_.revision());
    YieldAfterWork(WorkOfBytes(value.size()));
    return Status::Ok();
  }

  Status Delete(const etcdserverpb::DeleteRangeRequest& request, etcdserverpb::DeleteRangeResponse& response) {
    ORRERY_ASSIGN_OR_RETURN(const auto entries, Scan({request.key(), request.range_end()}, draft_.revision()));
    for (const EtcdEntry* live : entries) {
      if (request.prev_kv()) ORRERY_RETURN_IF_ERROR(Return(*live, *response.add_prev_kvs()));
      draft_.Delete(*live);
      response.set_deleted(response.deleted() + 1);
      YieldAfterWork(WorkOfBytes(live->second.key.size()));
    }
    response.mutable_header()->set_revision(draft_.revision());
    return Status::Ok();
  }

  EtcdDraft& draft_;
  const int64_t began_at_;
  const size_t scanned_before_;
  std::vector<Step> steps_;
  size_t returned_bytes_ = 0;
  size_t put_bytes_ = 0;
};

}  // namespace

void ToProto(const EtcdHistory::Entry& entry, etcdserverpb::KeyValue& out, bool with_value) {
  const auto& [at, version] = entry;
  out.set_key(version.key);
  if (with_value) out.set_value(version.value);
  out.set_create_revision(version.create_revision);
  out.set_mod_revision(at.revision);
  out.set_version(version.version);
  out.set_lease(version.lease);
}

Status ExecuteOnEtcdKeys(const etcdcallpb::Call& call, EtcdDraft& draft, etcdcallpb::Reply& reply) {
  Status status = EtcdKeysRequest(draft).Run(call, reply);
  status.ok() ? draft.Commit() : draft.RollBack();
  return status;
}

}  // namespace orrery
