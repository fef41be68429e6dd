#include "pd/etcd/etcd_validation.h"

#include <algorithm>
#include <set>
#include <vector>

#include "pd/etcd/etcd_history.h"
#include "pd/etcd/etcd_limits.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

using EtcdOps = google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>;

/// etcd's default: the longest list of a transaction, plus those of the transactions around it.
constexpr int kEtcdListMax = 128;
/// Orrery's own, for nested transactions.
constexpr int kEtcdOperationsMax = 1024;
constexpr int kEtcdNestingMax = 16;

Status BadEtcdRequest(const char* words) {
  return EtcdError(StatusCode::kInvalidArgument, words);
}

Status CheckEtcdKey(ByteView key) {
  return key.empty() ? BadEtcdRequest("key is not provided") : Status::Ok();
}

Status CheckEtcdRange(const etcdserverpb::RangeRequest& range) {
  using Request = etcdserverpb::RangeRequest;
  ORRERY_RETURN_IF_ERROR(CheckEtcdKey(range.key()));
  const bool sorts = Request::SortOrder_IsValid(range.sort_order()) && Request::SortTarget_IsValid(range.sort_target());
  return sorts ? Status::Ok() : BadEtcdRequest("invalid sort option");
}

Status CheckEtcdPut(const etcdserverpb::PutRequest& put) {
  ORRERY_RETURN_IF_ERROR(CheckEtcdKey(put.key()));
  if (put.ignore_value() && !put.value().empty()) return BadEtcdRequest("value is provided");
  if (put.ignore_lease() && put.lease() != 0) return BadEtcdRequest("lease is provided");
  return Status::Ok();
}

Status CheckEtcdTxn(const etcdserverpb::TxnRequest& txn, int list_max, int depth, int& operations) {
  const int longest = std::max({txn.compare_size(), txn.success_size(), txn.failure_size()});
  operations += txn.compare_size() + txn.success_size() + txn.failure_size();
  if (longest > list_max || depth > kEtcdNestingMax || operations > kEtcdOperationsMax) {
    return BadEtcdRequest("too many operations in txn request");
  }
  for (const etcdserverpb::Compare& compare : txn.compare()) ORRERY_RETURN_IF_ERROR(CheckEtcdKey(compare.key()));
  const auto check = [&](const etcdserverpb::RequestOp& op) {
    if (op.has_request_range()) return CheckEtcdRange(op.request_range());
    if (op.has_request_put()) return CheckEtcdPut(op.request_put());
    if (op.has_request_delete_range()) return CheckEtcdKey(op.request_delete_range().key());
    if (op.has_request_txn()) return CheckEtcdTxn(op.request_txn(), list_max - longest, depth + 1, operations);
    return EtcdKeyNotFound();
  };
  for (const EtcdOps* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) ORRERY_RETURN_IF_ERROR(check(op));
  }
  return Status::Ok();
}

/// What the operations of a branch may write, whichever way its nested transactions go.
struct EtcdWrites {
  std::set<ByteView> puts;
  std::vector<EtcdRange> deletions;

  Status AddPut(ByteView key) {
    YieldAfterWork(1 + deletions.size() / 16);
    // As in etcd, a deletion without an end conflicts with nothing.
    const auto covers = [key](const EtcdRange& range) { return !range.is_open() && range.Contains(key); };
    if (std::ranges::none_of(deletions, covers) && puts.insert(key).second) return Status::Ok();
    return BadEtcdRequest("duplicate key given in txn request");
  }
};

Status CollectEtcdWrites(const etcdserverpb::TxnRequest& txn, EtcdWrites& either);

Status CollectEtcdWrites(const EtcdOps& branch, EtcdWrites& writes) {
  for (const etcdserverpb::RequestOp& op : branch) {
    if (!op.has_request_delete_range()) continue;
    writes.deletions.push_back({op.request_delete_range().key(), op.request_delete_range().range_end()});
  }
  for (const etcdserverpb::RequestOp& op : branch) {
    if (!op.has_request_txn()) continue;
    EtcdWrites nested;
    ORRERY_RETURN_IF_ERROR(CollectEtcdWrites(op.request_txn(), nested));
    for (const ByteView key : nested.puts) ORRERY_RETURN_IF_ERROR(writes.AddPut(key));
    writes.deletions.insert(writes.deletions.end(), nested.deletions.begin(), nested.deletions.end());
  }
  for (const etcdserverpb::RequestOp& op : branch) {
    if (op.has_request_put()) ORRERY_RETURN_IF_ERROR(writes.AddPut(op.request_put().key()));
  }
  return Status::Ok();
}

/// Only one branch runs, so both may write the same key.
Status CollectEtcdWrites(const etcdserverpb::TxnRequest& txn, EtcdWrites& either) {
  for (const EtcdOps* branch : {&txn.success(), &txn.failure()}) {
    EtcdWrites writes;
    ORRERY_RETURN_IF_ERROR(CollectEtcdWrites(*branch, writes));
    either.puts.merge(writes.puts);
    either.deletions.insert(either.deletions.end(), writes.deletions.begin(), writes.deletions.end());
  }
  return Status::Ok();
}

bool EtcdTxnWrites(const etcdserverpb::TxnRequest& txn) {
  const auto writes = [](const etcdserverpb::RequestOp& op) {
    return op.has_request_txn() ? EtcdTxnWrites(op.request_txn()) : !op.has_request_range();
  };
  return std::ranges::any_of(txn.success(), writes) || std::ranges::any_of(txn.failure(), writes);
}

}  // namespace

Status ValidateEtcdCall(const etcdcallpb::Call& call) {
  const size_t envelope_bytes = call.number() == 0 ? 0 : 64;  // What forwarding has added.
  if (call.ByteSizeLong() > kEtcdRequestBytesMax + envelope_bytes) return BadEtcdRequest("request is too large");
  if (call.has_range()) return CheckEtcdRange(call.range());
  if (call.has_put()) return CheckEtcdPut(call.put());
  if (call.has_delete_range()) return CheckEtcdKey(call.delete_range().key());
  if (call.grant().ttl() > kEtcdTtlSecondsMax) return EtcdError(StatusCode::kTooLarge, "too large lease TTL");
  if (!call.has_txn()) return Status::Ok();
  int operations = 0;
  ORRERY_RETURN_IF_ERROR(CheckEtcdTxn(call.txn(), kEtcdListMax, 0, operations));
  EtcdWrites writes;
  return CollectEtcdWrites(call.txn(), writes);
}

bool IsEtcdWrite(const etcdcallpb::Call& call) {
  if (call.has_txn()) return EtcdTxnWrites(call.txn());
  return call.has_put() || call.has_delete_range() || call.has_compact() || call.has_grant() || call.has_revoke();
}

}  // namespace orrery
