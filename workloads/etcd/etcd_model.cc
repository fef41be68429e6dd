#include "workloads/etcd/etcd_model.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

namespace orrery {
namespace {

// The limits of docs/use/etcd.md.
constexpr size_t kModelRequestBytesMax = size_t{3} << 19;
constexpr int kModelListMax = 128;
constexpr int kModelNestingMax = 16;
constexpr int64_t kModelLeaseSecondsMin = 2;
constexpr int64_t kModelLeaseSecondsMax = 9'000'000'000;

template <class Request>
bool NamesEtcdKey(const Request& request, const Bytes& key) {
  const Bytes& end = request.range_end();
  return end.empty() ? key == request.key() : key >= request.key() && (key < end || end == Bytes(1, '\0'));
}

template <class Request>
std::vector<etcdserverpb::KeyValue> PairsNamedBy(const Request& request, const EtcdLedger::Keys& keys) {
  std::vector<etcdserverpb::KeyValue> pairs;
  for (const auto& [key, pair] : keys) {
    if (NamesEtcdKey(request, key)) pairs.push_back(pair);
  }
  return pairs;
}

void RefuseIf(bool is_wrong, const char* words, EtcdModel& model) {
  if (is_wrong) model.refusals.insert(words);
}

// What is wrong in any state, and also in a branch that is not taken.

void CheckEtcdForm(const etcdserverpb::RangeRequest& range, EtcdModel& model) {
  RefuseIf(range.key().empty(), "key is not provided", model);
  RefuseIf(!etcdserverpb::RangeRequest::SortOrder_IsValid(range.sort_order()) ||
               !etcdserverpb::RangeRequest::SortTarget_IsValid(range.sort_target()),
           "invalid sort option", model);
}

void CheckEtcdForm(const etcdserverpb::PutRequest& put, EtcdModel& model) {
  RefuseIf(put.key().empty(), "key is not provided", model);
  RefuseIf(put.ignore_value() && !put.value().empty(), "value is provided", model);
  RefuseIf(put.ignore_lease() && put.lease() != 0, "lease is provided", model);
  RefuseIf(put.value().size() > kModelRequestBytesMax, "request is too large", model);
}

/// What a transaction may write, whichever branches it takes.
struct PossibleEtcdWrites {
  std::set<Bytes> puts;
  std::vector<etcdserverpb::DeleteRangeRequest> deletions;
};

/// As in etcd, a put conflicts with the deletions of its own list, and with those of earlier nested transactions. The
/// puts of a list count as later than its nested transactions.
PossibleEtcdWrites CheckEtcdForm(const etcdserverpb::TxnRequest& txn, int room, int depth, EtcdModel& model) {
  room -= std::max({txn.compare_size(), txn.success_size(), txn.failure_size()});
  RefuseIf(room < 0 || depth > kModelNestingMax, "too many operations", model);
  for (const auto& compare : txn.compare()) RefuseIf(compare.key().empty(), "key is not provided", model);
  PossibleEtcdWrites either;
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    PossibleEtcdWrites writes;
    const auto add_put = [&](const Bytes& key) {
      const auto covers = [&key](const auto& deletion) { return NamesEtcdKey(deletion, key); };
      RefuseIf(!writes.puts.insert(key).second || std::ranges::any_of(writes.deletions, covers), "duplicate key",
               model);
    };
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_range()) CheckEtcdForm(op.request_range(), model);
      if (op.has_request_put()) CheckEtcdForm(op.request_put(), model);
      if (!op.has_request_delete_range()) continue;
      RefuseIf(op.request_delete_range().key().empty(), "key is not provided", model);
      writes.deletions.push_back(op.request_delete_range());
    }
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (!op.has_request_txn()) continue;
      const PossibleEtcdWrites nested = CheckEtcdForm(op.request_txn(), room, depth + 1, model);
      for (const Bytes& key : nested.puts) add_put(key);
      writes.deletions.insert(writes.deletions.end(), nested.deletions.begin(), nested.deletions.end());
    }
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) add_put(op.request_put().key());
    }
    either.puts.merge(writes.puts);
    either.deletions.insert(either.deletions.end(), writes.deletions.begin(), writes.deletions.end());
  }
  return either;
}

/// An absent key compares as zero, but has no value. An undefined target is equal, and an undefined result holds.
bool HoldsForEtcdKeys(const etcdserverpb::Compare& compare, const EtcdLedger::Keys& keys) {
  using Compare = etcdserverpb::Compare;
  std::vector<etcdserverpb::KeyValue> pairs = PairsNamedBy(compare, keys);
  if (pairs.empty() && compare.target() == Compare::VALUE) return false;
  if (pairs.empty()) pairs.emplace_back();
  return std::ranges::all_of(pairs, [&compare](const etcdserverpb::KeyValue& pair) {
    std::pair<int64_t, int64_t> sides;
    if (compare.target() == Compare::VERSION) sides = {pair.version(), compare.version()};
    if (compare.target() == Compare::CREATE) sides = {pair.create_revision(), compare.create_revision()};
    if (compare.target() == Compare::MOD) sides = {pair.mod_revision(), compare.mod_revision()};
    if (compare.target() == Compare::VALUE) sides = {pair.value().compare(compare.value()), 0};
    if (compare.target() == Compare::LEASE) sides = {pair.lease(), compare.lease()};
    switch (compare.result()) {
      case Compare::EQUAL: return sides.first == sides.second;
      case Compare::GREATER: return sides.first > sides.second;
      case Compare::LESS: return sides.first < sides.second;
      case Compare::NOT_EQUAL: return sides.first != sides.second;
      default: return true;
    }
  });
}

/// All comparisons see the keys `before` the outermost transaction.
etcdserverpb::TxnResponse RunEtcdTxn(const etcdserverpb::TxnRequest& txn, const EtcdLedger::Keys& before,
                                     EtcdModel& model) {
  etcdserverpb::TxnResponse response;
  response.set_succeeded(
      std::ranges::all_of(txn.compare(), [&before](const auto& compare) { return HoldsForEtcdKeys(compare, before); }));
  for (const etcdserverpb::RequestOp& op : response.succeeded() ? txn.success() : txn.failure()) {
    etcdserverpb::ResponseOp& answer = *response.add_responses();
    if (op.has_request_range()) *answer.mutable_response_range() = model.Apply(op.request_range());
    if (op.has_request_put()) *answer.mutable_response_put() = model.Apply(op.request_put());
    if (op.has_request_delete_range()) *answer.mutable_response_delete_range() = model.Apply(op.request_delete_range());
    if (op.has_request_txn()) *answer.mutable_response_txn() = RunEtcdTxn(op.request_txn(), before, model);
  }
  return response;
}

}  // namespace

etcdserverpb::RangeResponse EtcdModel::Apply(const etcdserverpb::RangeRequest& request) {
  using Request = etcdserverpb::RangeRequest;
  etcdserverpb::RangeResponse response;
  CheckEtcdForm(request, *this);
  const int64_t at = request.revision();
  RefuseIf(at > revision, "future revision", *this);
  RefuseIf(at > 0 && at < compacted, kCompacted, *this);
  if (!refusals.empty()) return response;
  std::vector<etcdserverpb::KeyValue> pairs;
  if (at != 1) pairs = PairsNamedBy(request, at <= 0 ? keys : history->at(at));
  response.set_count(std::ssize(pairs));
  if (request.count_only()) return response;
  const auto is_outside = [](int64_t value, int64_t min, int64_t max) {
    return value < min || (max != 0 && value > max);
  };
  std::erase_if(pairs, [&](const etcdserverpb::KeyValue& pair) {
    return is_outside(pair.mod_revision(), request.min_mod_revision(), request.max_mod_revision()) ||
           is_outside(pair.create_revision(), request.min_create_revision(), request.max_create_revision());
  });
  const auto rank = [target = request.sort_target()](const etcdserverpb::KeyValue& pair) {
    return std::tuple(target == Request::KEY ? pair.key() : "", target == Request::VALUE ? pair.value() : "",
                      target == Request::VERSION ? pair.version() : 0,
                      target == Request::CREATE ? pair.create_revision() : 0,
                      target == Request::MOD ? pair.mod_revision() : 0);
  };
  std::stable_sort(
      pairs.begin(), pairs.end(), [&](const etcdserverpb::KeyValue& left, const etcdserverpb::KeyValue& right) {
        return request.sort_order() == Request::DESCEND ? rank(right) < rank(left) : rank(left) < rank(right);
      });
  response.set_more(request.limit() > 0 && std::ssize(pairs) > request.limit());
  if (response.more()) pairs.resize(static_cast<size_t>(request.limit()));
  for (etcdserverpb::KeyValue& pair : pairs) {
    if (request.keys_only()) pair.clear_value();
    *response.add_kvs() = pair;
  }
  return response;
}

etcdserverpb::PutResponse EtcdModel::Apply(const etcdserverpb::PutRequest& request) {
  etcdserverpb::PutResponse response;
  CheckEtcdForm(request, *this);
  const auto before = keys.find(request.key());
  RefuseIf(request.lease() != 0 && !leases.contains(request.lease()), "lease not found", *this);
  RefuseIf((request.ignore_value() || request.ignore_lease()) && before == keys.end(), "key not found", *this);
  etcdserverpb::PutRequest put = request;
  if (before != keys.end()) {
    if (request.prev_kv()) *response.mutable_prev_kv() = before->second;
    if (request.ignore_value()) put.set_value(before->second.value());
    if (request.ignore_lease()) put.set_lease(before->second.lease());
  }
  EtcdLedger::Put(keys, put, revision + 1);
  has_changed_keys = true;
  return response;
}

etcdserverpb::DeleteRangeResponse EtcdModel::Apply(const etcdserverpb::DeleteRangeRequest& request) {
  etcdserverpb::DeleteRangeResponse response;
  RefuseIf(request.key().empty(), "key is not provided", *this);
  for (const etcdserverpb::KeyValue& pair : PairsNamedBy(request, keys)) {
    if (request.prev_kv()) *response.add_prev_kvs() = pair;
    response.set_deleted(response.deleted() + 1);
    keys.erase(pair.key());
    has_changed_keys = true;
  }
  return response;
}

etcdserverpb::TxnResponse EtcdModel::Apply(const etcdserverpb::TxnRequest& request) {
  CheckEtcdForm(request, kModelListMax, 0, *this);
  return refusals.empty() ? RunEtcdTxn(request, EtcdLedger::Keys(keys), *this) : etcdserverpb::TxnResponse();
}

etcdserverpb::LeaseRevokeResponse EtcdModel::Apply(const etcdserverpb::LeaseRevokeRequest& request) {
  RefuseIf(leases.erase(request.id()) == 0, "lease not found", *this);
  has_changed_keys = std::erase_if(keys, [&](const auto& entry) { return entry.second.lease() == request.id(); }) > 0;
  return {};
}

etcdserverpb::LeaseGrantResponse EtcdModel::Apply(const etcdserverpb::LeaseGrantRequest& request) {
  etcdserverpb::LeaseGrantResponse response;
  RefuseIf(request.ttl() > kModelLeaseSecondsMax, "too large lease TTL", *this);
  RefuseIf(leases.contains(request.id()), "lease already exists", *this);
  response.set_id(request.id());
  response.set_ttl(std::max(request.ttl(), kModelLeaseSecondsMin));
  if (request.id() != 0) leases[request.id()] = response.ttl();
  return response;
}

etcdserverpb::LeaseKeepAliveResponse EtcdModel::Apply(const etcdserverpb::LeaseKeepAliveRequest& request) const {
  etcdserverpb::LeaseKeepAliveResponse response;
  response.set_id(request.id());
  if (leases.contains(request.id())) response.set_ttl(leases.at(request.id()));
  return response;
}

etcdserverpb::LeaseTimeToLiveResponse EtcdModel::Apply(const etcdserverpb::LeaseTimeToLiveRequest& request) const {
  etcdserverpb::LeaseTimeToLiveResponse response;
  response.set_id(request.id());
  response.set_ttl(-1);
  if (!leases.contains(request.id())) return response;
  response.set_ttl(leases.at(request.id()));
  response.set_grantedttl(response.ttl());
  for (const auto& [key, pair] : keys) {
    if (request.keys() && pair.lease() == request.id()) response.add_keys(key);
  }
  return response;
}

}  // namespace orrery
