// Episodes against a server that is the model itself, and whose answers are falsified.

#include "workloads/etcd/etcd_model.h"

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "workloads/etcd/etcd_episode.h"

namespace orrery {
namespace {

class ModelEtcdServer {
 public:
  /// Gets the state before a request, and may change the state after it and the response.
  using Fault = std::function<void(const EtcdModel& before, EtcdModel& after, google::protobuf::Message& response)>;

  explicit ModelEtcdServer(Fault fault) : fault_(std::move(fault)) {}

  Status RunEpisode(uint64_t seed) {
    EtcdEpisode::Access access{
        .call = [this](const char*, const auto& request, auto& response) { return Serve(request, response); },
        .read = [this](int64_t revision) -> Result<int64_t> {
          if (revision == 0) revision = state_.revision;
          ORRERY_RETURN_IF_ERROR(ledger_.NoteKeys(revision, history_.at(revision)));
          return revision;
        },
        .may_lack = [](int64_t) { return false; },
        .now = [] { return Instant(); }};
    std::vector<int64_t> rare_ids = {-1};
    return EtcdEpisode(std::move(access), ledger_, "generated/", rare_ids, 0, Random(seed)).Run(Instant::Max());
  }

 private:
  template <class... Requests>
  static void ApplyAny(EtcdModel& model, const google::protobuf::Message& request,
                       google::protobuf::Message& response) {
    const auto apply = [&](const auto* typed) {
      if (typed != nullptr) response.CopyFrom(model.Apply(*typed));
    };
    (apply(dynamic_cast<const Requests*>(&request)), ...);
  }

  Result<int64_t> Serve(const google::protobuf::Message& request, google::protobuf::Message& response) {
    namespace pb = etcdserverpb;
    EtcdModel after = state_;
    ApplyAny<pb::RangeRequest, pb::PutRequest, pb::DeleteRangeRequest, pb::TxnRequest, pb::LeaseGrantRequest,
             pb::LeaseRevokeRequest, pb::LeaseKeepAliveRequest, pb::LeaseTimeToLiveRequest>(after, request, response);
    if (auto* granted = dynamic_cast<pb::LeaseGrantResponse*>(&response); granted != nullptr && granted->id() == 0) {
      granted->set_id(++last_id_);
      after.leases[last_id_] = granted->ttl();
    }
    fault_(state_, after, response);
    if (!after.refusals.empty()) return Status(StatusCode::kConflict, *after.refusals.begin());
    state_ = std::move(after);
    if (std::exchange(state_.has_changed_keys, false)) history_[++state_.revision] = state_.keys;
    return state_.revision;
  }

  Fault fault_;
  std::map<int64_t, EtcdLedger::Keys> history_ = {{1, {}}};
  EtcdModel state_{.history = &history_};
  EtcdLedger ledger_{"k"};
  int64_t last_id_ = 100;
};

TEST_CASE("EtcdEpisode: whatever is missing or extra in the keys, the leases, a response or a refusal is reported") {
  using google::protobuf::Message;
  const auto on_leases = [](const std::function<void(etcdserverpb::LeaseTimeToLiveResponse&)>& edit) {
    return [edit](const EtcdModel&, EtcdModel&, Message& response) {
      if (auto* left = dynamic_cast<etcdserverpb::LeaseTimeToLiveResponse*>(&response)) edit(*left);
    };
  };
  const std::map<std::string, ModelEtcdServer::Fault> faults = {
      {"none", [](const EtcdModel&, EtcdModel&, Message&) {}},
      {"a write is lost", [](const EtcdModel& before, EtcdModel& after, Message&) { after.keys = before.keys; }},
      {"a deleted key stays", [](const EtcdModel& before, EtcdModel& after,
                                 Message&) { after.keys.insert(before.keys.begin(), before.keys.end()); }},
      {"a lease is lost", [](const EtcdModel&, EtcdModel& after, Message&) { after.leases.clear(); }},
      {"a revoked lease stays", [](const EtcdModel& before, EtcdModel& after,
                                   Message&) { after.leases.insert(before.leases.begin(), before.leases.end()); }},
      {"a refusal is missing", [](const EtcdModel&, EtcdModel& after, Message&) { after.refusals.clear(); }},
      {"a refusal has no cause",
       [](const EtcdModel&, EtcdModel& after, Message&) { after.refusals = {EtcdModel::kCompacted}; }},
      {"an attached key is missing", on_leases([](auto& left) { left.clear_keys(); })},
      {"an attached key is extra", on_leases([](auto& left) { left.add_keys("stray"); })},
      {"a TTL is too short", on_leases([](auto& left) { left.set_ttl(left.ttl() > 0 ? left.ttl() - 2 : -1); })},
      {"a TTL is too long", on_leases([](auto& left) { left.set_ttl(left.ttl() > 0 ? left.ttl() + 1 : -1); })},
  };
  constexpr uint64_t kSeeds = 200;
  for (const auto& entry : faults) {
    Status status;
    for (uint64_t seed = 0; seed < kSeeds && status.ok(); ++seed)
      status = ModelEtcdServer(entry.second).RunEpisode(seed);
    INFO(entry.first, ": ", status.ToString());
    CHECK(status.code() == (entry.first == "none" ? StatusCode::kOk : StatusCode::kCorruption));
  }
}

}  // namespace
}  // namespace orrery
