#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "runtime/base/time.h"
#include "workloads/etcd/etcd_model.h"

namespace orrery {

/// No run reaches this revision, although restores skip many.
inline constexpr int64_t kFutureEtcdRevision = int64_t{1} << 59;

/// Runs one short sequence of generated etcd requests with ordinary and boundary values, on keys and leases that
/// nothing else uses. Each response is compared with EtcdModel, on all keys as of the revision before it.
class EtcdEpisode {
 public:
  /// The functions through which an episode reaches the cluster.
  struct Access {
    /// Sends a request once, and returns the revision of its response. Suspends. Errors as of PdStream::Receive.
    std::function<Result<int64_t>(const char* method, const google::protobuf::Message& request,
                                  google::protobuf::Message& response)>
        call;
    /// Makes the ledger know all keys at a revision, or now if that is 0, and returns the revision. Suspends.
    std::function<Result<int64_t>(int64_t revision)> read;
    /// Whether a read at that revision may be refused as compacted.
    std::function<bool(int64_t revision)> may_lack;
    std::function<Instant()> now;
    Probes* probes = nullptr;
  };

  /// `prefix` is that of its keys; it ends with a slash, and contains EtcdLedger::kGenerated. Each of `rare_ids` names
  /// a lease of at most one episode, which removes it. Reads before `compacted` must be refused. The references outlive
  /// it.
  EtcdEpisode(Access access, EtcdLedger& ledger, Bytes prefix, std::vector<int64_t>& rare_ids, int64_t compacted,
              Random random);

  /// Starts no generated request after `last_start`, and then removes its keys and leases. Suspends. kCorruption: a
  /// wrong response, with the requests that led to it. After any other error of Access the episode is over.
  Status Run(Instant last_start);

 private:
  int64_t NewLeaseId();
  /// Fills `request` by reflection, and keeps its writes and leases within the episode.
  void Fill(google::protobuf::Message& request);
  void Confine(google::protobuf::Message& part);
  etcdserverpb::TxnRequest DrawTxn();

  // These suspend.
  Status SendDrawn();
  template <class Request>
  Status Generate(const char* method);
  template <class Request>
  Status Exchange(const char* method, const Request& request);
  Result<EtcdModel> ModelAt(int64_t revision);

  EtcdLedger::Keys OwnKeys(const EtcdLedger::Keys& keys) const;
  /// These accept the parts of a response that the server chooses.
  void Accept(const etcdserverpb::LeaseGrantResponse& seen, etcdserverpb::LeaseGrantResponse& expected,
              EtcdModel& model);
  void Accept(const etcdserverpb::LeaseTimeToLiveResponse& seen, etcdserverpb::LeaseTimeToLiveResponse& expected,
              EtcdModel& model) const;

  Access access_;
  EtcdLedger& ledger_;
  const Bytes prefix_;
  const Bytes end_;
  std::vector<int64_t>& rare_ids_;
  Random random_;
  const bool is_long_ = random_.Chance(0.25);  ///< It has more requests, and nearly all name one key.
  Instant began_;
  EtcdModel model_;                 ///< After the last request.
  std::vector<int64_t> revisions_;  ///< At which the ledger knows the episode's keys.
  std::array<int64_t, 2> ids_{};    ///< Of the leases that requests name.
  uint64_t ids_made_ = 0;
  std::string log_;
};

}  // namespace orrery
