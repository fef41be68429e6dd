#include "workloads/etcd/etcd_episode.h"

#include <fmt/core.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <utility>

#include "runtime/base/span_set.h"
#include "workloads/admin/admin_workload.h"
#include "workloads/requests/message_fields.h"
#include "workloads/requests/request_generator.h"

namespace orrery {
namespace {

constexpr int kEtcdEpisodeRequests = 10;
constexpr int kLongEtcdEpisodeRequests = 30;
constexpr size_t kLongEtcdKeyBytes = 300;
/// Outlasts any episode.
constexpr int64_t kLastingLeaseSeconds = 3600;
constexpr uint64_t kLongestLeaseSeconds = 9'000'000'000;
constexpr size_t kTooLargeEtcdValueBytes = (size_t{3} << 19) + 1;
constexpr size_t kLoggedEtcdRequestBytes = 2000;

void ClearEtcdHeaders(google::protobuf::Message& response) {
  ForEachMutableMessage(response, [](google::protobuf::Message& part) {
    const google::protobuf::FieldDescriptor* const header = part.GetDescriptor()->FindFieldByName("header");
    if (header != nullptr) part.GetReflection()->ClearField(&part, header);
  });
}

/// The oldest revision that the request reads at; 0 if it names none.
int64_t OldestEtcdRead(const google::protobuf::Message& request) {
  int64_t oldest = 0;
  ForEachMessage(request, [&oldest](const google::protobuf::Message& part) {
    const auto* const range = dynamic_cast<const etcdserverpb::RangeRequest*>(&part);
    if (range != nullptr && range->revision() > 0 && (oldest == 0 || range->revision() < oldest)) {
      oldest = range->revision();
    }
  });
  return oldest;
}

bool AreSameEtcdKeys(const EtcdLedger::Keys& left, const EtcdLedger::Keys& right) {
  return std::ranges::equal(left, right, [](const auto& one, const auto& other) {
    return google::protobuf::util::MessageDifferencer::Equals(one.second, other.second);
  });
}

}  // namespace

EtcdEpisode::EtcdEpisode(Access access, EtcdLedger& ledger, Bytes prefix, std::vector<int64_t>& rare_ids,
                         int64_t compacted, Random random)
    : access_(std::move(access)),
      ledger_(ledger),
      prefix_(std::move(prefix)),
      end_(SpanOfPrefix(prefix_).end),
      rare_ids_(rare_ids),
      random_(random),
      began_(access_.now()),
      model_{.history = &ledger.known(), .compacted = compacted} {
  for (int64_t& id : ids_) id = NewLeaseId();
}

/// Half of them are negative.
int64_t EtcdEpisode::NewLeaseId() {
  if (rare_ids_.empty() || !random_.Chance(0.2)) return static_cast<int64_t>(Hash64(prefix_, ++ids_made_));
  const auto rare = rare_ids_.begin() + static_cast<ptrdiff_t>(random_.Below(rare_ids_.size()));
  const int64_t id = *rare;
  rare_ids_.erase(rare);
  return id == 0 ? NewLeaseId() : id;  // Zero names no lease.
}

void EtcdEpisode::Fill(google::protobuf::Message& request) {
  const Bytes open(1, '\0');
  std::vector<Bytes> keys = {prefix_ + "a", prefix_ + "a" + '\0', prefix_ + "\xff"};
  if (is_long_) keys.resize(1);
  std::vector<Bytes> boundary_keys = Boundaries::Keys(prefix_, prefix_.size() + kLongEtcdKeyBytes);
  boundary_keys.emplace_back();
  std::vector<Bytes> boundary_ends = Boundaries::Bounds(prefix_, prefix_.size() + kLongEtcdKeyBytes, true);
  boundary_ends.insert(boundary_ends.end(), {open, open, open, prefix_});
  const uint64_t ttl = Boundaries(random_).Number<uint64_t>(0, UINT64_MAX, kLongestLeaseSeconds);
  const std::vector<uint64_t> seldom = {0, 0, 0, 0, 0, 0, 0, 1};
  const auto revision = [this] { return static_cast<uint64_t>(DrawOneOf(random_, revisions_)); };
  const std::vector<uint64_t> revisions = {0, revision(), revision(), revision() + 1};
  const std::vector<uint64_t> filters = {0, 0, 0, 0, 0, revision()};
  RequestVocabulary vocabulary{
      .keys = keys,
      .boundary_keys = boundary_keys,
      .begin = prefix_,
      .end = end_,
      .boundary_begins = {prefix_},
      .boundary_ends = boundary_ends,
      .timestamps = {1, 2, 3, 4},
      .numbers = {{"compare", {0, 1, 1, 2}},
                  {"success", {0, 1, 2, 2}},
                  {"failure", {0, 1, 1}},
                  {"revision", {0, 0, 0, revision()}},
                  {"limit", {0, 0, 1, 2}},
                  {"version", {0, 1, 2}},
                  {"create_revision", revisions},
                  {"mod_revision", revisions},
                  {"min_mod_revision", filters},
                  {"max_mod_revision", filters},
                  {"min_create_revision", filters},
                  {"max_create_revision", filters},
                  {"count_only", seldom},
                  {"ignore_value", seldom},
                  {"ignore_lease", seldom},
                  {"lease", {0, 0, static_cast<uint64_t>(ids_[0])}},
                  {"ID", {1, 1, 1, 2, 0}},
                  {"TTL", {kLastingLeaseSeconds, ttl}}},
      .texts = {{"key", keys}, {"range_end", {"", "", end_, end_, keys.back(), open}}, {"value", {"", "x", "y", open}}},
      .boundary_numbers = Boundaries::Numbers<uint64_t>()};
  RequestGenerator generator(random_.Split(random_.NextU64()), std::move(vocabulary));
  generator.Fill(request);
  if (generator.has_boundary()) ORRERY_PROBE_IF(access_.probes, "workload.etcd.boundary_sent");
  ForEachMutableMessage(request, [this](google::protobuf::Message& part) { Confine(part); });
}

void EtcdEpisode::Confine(google::protobuf::Message& part) {
  const auto own_lease = [this](int64_t drawn) {
    return drawn == 0 || drawn == ids_[0] ? drawn : ids_.at(drawn == 1 ? 0 : 1);
  };
  const auto close_range = [this](auto* ranged) {
    if (ranged != nullptr && ranged->range_end() == Bytes(1, '\0')) ranged->set_range_end(end_);
  };
  close_range(dynamic_cast<etcdserverpb::DeleteRangeRequest*>(&part));
  close_range(dynamic_cast<etcdserverpb::Compare*>(&part));
  if (auto* const range = dynamic_cast<etcdserverpb::RangeRequest*>(&part)) {
    range->clear_serializable();  // Such a read may be stale.
    const int64_t at = range->revision();
    if (at > 1 && at < kFutureEtcdRevision && std::ranges::count(revisions_, at) == 0)
      range->set_revision(revisions_.front());
  } else if (auto* const put = dynamic_cast<etcdserverpb::PutRequest*>(&part)) {
    put->set_lease(own_lease(put->lease()));
    if (put->ignore_value() && random_.Chance(0.8)) put->clear_value();
    if (put->ignore_lease() && random_.Chance(0.8)) put->clear_lease();
    if (random_.Chance(0.001)) put->set_value(Bytes(kTooLargeEtcdValueBytes, 'L'));
  } else if (const google::protobuf::FieldDescriptor* const id = part.GetDescriptor()->FindFieldByName("ID")) {
    part.GetReflection()->SetInt64(&part, id, own_lease(part.GetReflection()->GetInt64(part, id)));
  }
}

/// Some reach the limits of nesting and of a list, or exceed them.
etcdserverpb::TxnRequest EtcdEpisode::DrawTxn() {
  etcdserverpb::TxnRequest txn;
  Fill(txn);
  for (int64_t levels = random_.Chance(0.1) ? random_.Between(14, 17) : 0; levels > 0; --levels) {
    etcdserverpb::TxnRequest outer;
    *outer.add_success()->mutable_request_txn() = std::move(txn);
    txn = std::move(outer);
  }
  const int64_t compares = txn.compare_size() > 0 && random_.Chance(0.05) ? random_.Between(126, 129) : 0;
  while (txn.compare_size() < compares) *txn.add_compare() = etcdserverpb::Compare(txn.compare(0));
  return txn;
}

EtcdLedger::Keys EtcdEpisode::OwnKeys(const EtcdLedger::Keys& keys) const {
  return {keys.lower_bound(prefix_), keys.lower_bound(end_)};
}

Result<EtcdModel> EtcdEpisode::ModelAt(int64_t revision) {
  if (!ledger_.known().contains(revision)) ORRERY_RETURN_IF_ERROR(access_.read(revision).status());
  EtcdModel model = model_;
  model.keys = ledger_.known().at(revision);
  model.revision = revision;
  ORRERY_RETURN_IF_ERROR(Require(AreSameEtcdKeys(OwnKeys(model.keys), OwnKeys(model_.keys)),
                                 fmt::format("the episode's keys at revision {} are not the model's", revision)));
  return model;
}

void EtcdEpisode::Accept(const etcdserverpb::LeaseGrantResponse& seen, etcdserverpb::LeaseGrantResponse& expected,
                         EtcdModel& model) {
  if (expected.id() == 0 && seen.id() > 0 && !model.leases.contains(seen.id())) {
    expected.set_id(ids_[1] = seen.id());
    model.leases[seen.id()] = expected.ttl();
  }
  if (expected.ttl() >= kLastingLeaseSeconds) return;
  // It may expire at any moment of the episode, so no request names it again.
  model.leases.erase(expected.id());
  for (int64_t& id : ids_) {
    if (id == expected.id()) id = NewLeaseId();
  }
}

/// The leader's clock may be fast, and it rounds down.
void EtcdEpisode::Accept(const etcdserverpb::LeaseTimeToLiveResponse& seen,
                         etcdserverpb::LeaseTimeToLiveResponse& expected, EtcdModel& /*model*/) const {
  const int64_t used = 1 + (access_.now() - began_) * 11 / 10 / seconds(1);
  if (expected.ttl() > 0) expected.set_ttl(std::clamp(seen.ttl(), expected.ttl() - used, expected.ttl()));
}

template <class Request>
Status EtcdEpisode::Exchange(const char* method, const Request& request) {
  // Only the episode's own keys decide whether a request is refused, and whether it writes.
  EtcdModel forecast = model_;
  auto seen = forecast.Apply(request);
  seen.Clear();
  const Result<int64_t> revision = access_.call(method, request, seen);
  ClearEtcdHeaders(seen);
  const std::string refusal(revision.status().message());
  log_ += fmt::format("\n  {} {{{}}}\n    -> {}", method, request.ShortDebugString().substr(0, kLoggedEtcdRequestBytes),
                      revision.ok() ? fmt::format("{{{}}} at {}", seen.ShortDebugString(), *revision) : refusal);
  if (revision.code() == StatusCode::kConflict) {
    const int64_t oldest = OldestEtcdRead(request);
    if (oldest != 0 && access_.may_lack(oldest)) forecast.refusals.insert(EtcdModel::kCompacted);
    const auto fits = [&refusal](const std::string& words) { return refusal.find(words) != std::string::npos; };
    return Require(std::ranges::any_of(forecast.refusals, fits), "the model has no such refusal");
  }
  ORRERY_RETURN_IF_ERROR(revision.status());
  if (!forecast.refusals.empty()) return Require(false, "expected the refusal: " + *forecast.refusals.begin());
  const int64_t before = *revision - (forecast.has_changed_keys ? 1 : 0);
  ORRERY_RETURN_IF_ERROR(Require(before >= model_.revision, "the revision has not risen"));
  ORRERY_ASSIGN_OR_RETURN(EtcdModel model, ModelAt(before));
  auto expected = model.Apply(request);
  if constexpr (requires { Accept(seen, expected, model); }) Accept(seen, expected, model);
  ORRERY_RETURN_IF_ERROR(Require(google::protobuf::util::MessageDifferencer::Equals(seen, expected),
                                 "expected {" + expected.ShortDebugString() + "}"));
  ORRERY_RETURN_IF_ERROR(ledger_.NoteKeys(*revision, model.keys));
  model_ = std::move(model);
  model_.revision = revisions_.emplace_back(*revision);
  // The ledger compares the model's keys with the cluster's.
  return std::exchange(model_.has_changed_keys, false) ? access_.read(*revision).status() : Status::Ok();
}

template <class Request>
Status EtcdEpisode::Generate(const char* method) {
  Request request;
  Fill(request);
  return Exchange(method, request);
}

Status EtcdEpisode::SendDrawn() {
  const uint64_t dice = random_.Below(16);
  if (dice < 3) return Generate<etcdserverpb::RangeRequest>("KV/Range");
  if (dice < 6) return Generate<etcdserverpb::PutRequest>("KV/Put");
  if (dice < 11) return Exchange("KV/Txn", DrawTxn());
  if (dice == 11) return Generate<etcdserverpb::DeleteRangeRequest>("KV/DeleteRange");
  if (dice == 12) return Generate<etcdserverpb::LeaseGrantRequest>("Lease/LeaseGrant");
  if (dice == 13) return Generate<etcdserverpb::LeaseRevokeRequest>("Lease/LeaseRevoke");
  if (dice == 14) return Generate<etcdserverpb::LeaseKeepAliveRequest>("Lease/LeaseKeepAlive");
  return Generate<etcdserverpb::LeaseTimeToLiveRequest>("Lease/LeaseTimeToLive");
}

Status EtcdEpisode::Run(Instant last_start) {
  ORRERY_ASSIGN_OR_RETURN(model_.revision, access_.read(0));
  revisions_ = {model_.revision};
  Status status = Generate<etcdserverpb::LeaseGrantRequest>("Lease/LeaseGrant");
  const int requests = is_long_ ? kLongEtcdEpisodeRequests : kEtcdEpisodeRequests;
  for (int i = 0; i < requests && status.ok() && access_.now() < last_start; ++i) status = SendDrawn();
  while (status.ok() && !model_.leases.empty()) {
    etcdserverpb::LeaseRevokeRequest revoke;
    revoke.set_id(model_.leases.begin()->first);
    status = Exchange("Lease/LeaseRevoke", revoke);
  }
  etcdserverpb::DeleteRangeRequest all;
  all.set_key(prefix_);
  all.set_range_end(end_);
  if (status.ok()) status = Exchange("KV/DeleteRange", all);
  if (status.code() != StatusCode::kCorruption) return status;
  return {StatusCode::kCorruption, fmt::format("the last of these requests went wrong: {}{}", status.message(), log_)};
}

}  // namespace orrery
