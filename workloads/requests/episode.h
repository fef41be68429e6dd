#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/proto/accesspb.pb.h"
#include "runtime/base/key_span.h"
#include "workloads/cluster_time.h"
#include "workloads/requests/region_channel.h"
#include "workloads/requests/request_generator.h"

namespace orrery {

/// The user keys of episodes begin with this, behind a workload's own prefix. Their transactions break the protocol on
/// purpose.
inline constexpr char kGeneratedKeyPrefix[] = "generated/";

/// The options of an episode, which is one short sequence of generated requests on keys and timestamps that nothing
/// else uses.
struct EpisodePlan {
  using Listener = std::function<void(const ModelledMethod&, const google::protobuf::Message&, const StoreAnswer&)>;

  /// Outside the default keyspace, the episode must have the whole keyspace to itself: its ranges may be unbounded.
  EpisodeArea area;
  uint32_t requests = 16;
  std::optional<StoreMethod> focus = std::nullopt;  ///< A method to send more often.
  /// If the client is restricted, its grants in the episode's keyspace.
  std::optional<std::vector<accesspb::Grant>> grants = std::nullopt;
  /// User keys at and beside the borders of those grants, which some requests name. The client may write none of them,
  /// and a range that it may read holds no keys but the episode's.
  std::vector<Bytes> borders = {};
  /// It first has its region split at its own borders. Requires a client with `observer`.
  bool splits = false;
  /// There is only one store. Else UnsafeDestroyRange, which clients send to all of them, is left out.
  bool single_store = false;
  /// Each lock is its own primary, so that garbage collection can resolve whatever a killed client leaves.
  bool independent_locks = false;
  /// Raw keys get TTLs of a second or two, and it pauses for up to this long in all, so that they expire. Requires a
  /// client with `cluster_time`.
  Duration expiry_pauses{};
  /// One value is of the greatest size, or just beside that.
  bool has_large_value = false;
  Listener listener = nullptr;  ///< Sees each request whose answer agreed with the model.
};

/// The keys that an episode may have locked, or may still lock with a request that is under way; by start timestamp.
using PossibleLocks = std::map<uint64_t, std::set<Bytes>>;

/// Sends the requests of an episode one after the other, and checks each answer.
class Episode {
 public:
  /// The references outlive it. It keeps `locks` up to date, also if it is cancelled.
  Episode(WorkloadClient& client, RegionChannel& channel, const EpisodePlan& plan, Random random, Deadline deadline,
          PossibleLocks& locks);

  /// Ok also if it had to stop because the model could not follow. Starts no request once half of its time is used up.
  /// An episode without an answer that counts is skipped, or refused if all requests were denied (WorkloadClient).
  /// kCorruption: a wrong response, with the requests that led to it. kTimeout. kNoSpace and kVersionMismatch: a
  /// request was refused, and the final state shows that it had no effect. Suspends.
  Status Run();

 private:
  using Message = google::protobuf::Message;

  /// All of these suspend. kCancelled ends the episode without a verdict.
  Status TakeTimestamps();
  Status SendAll();
  void SplitAtBorders();
  void PauseForExpiry();
  Status ClearRange(const RequestVocabulary& vocabulary);
  Status ReadFinalState(const RequestVocabulary& vocabulary);
  Result<StoreAnswer> Exchange(const ModelledMethod& method, Message& request);
  /// `mismatch`, unless something outside the model explains it.
  Status UnlessExplained(const Status& mismatch);

  const ModelledMethod& DrawMethod(std::optional<StoreMethod> successor);
  std::vector<Bytes> DrawBorders(const ModelledMethod& method);
  /// The rows that one region must hold to serve a request, which is allowed.
  KeySpan RowsOf(const ModelledMethod& method, const Message& request) const;
  /// Whether the log is wrong even if each write was also delivered at other times.
  bool IsWrongDespiteDuplicates() const;
  void EnlargeValue(Message& request);
  RequestTime TimeSince(const ClusterTime::Mark& mark) const;
  void NoteLocks(const Message& request);
  uint64_t Duplicates() const;

  WorkloadClient& client_;
  RegionChannel& channel_;
  const EpisodePlan& plan_;
  Random random_;
  Deadline deadline_;
  PossibleLocks& locks_;
  ResponseCheck check_;
  uint64_t duplicates_before_;
  ClusterTime::Mark began_;
  Duration pauses_left_ = plan_.expiry_pauses;
  bool owes_large_value_ = plan_.has_large_value;
  std::vector<uint64_t> timestamps_;  ///< Ascending. Empty in an episode of raw requests.
  bool is_state_known_ = true;        ///< False: a refused request may have been applied in part.
  /// A request and its answer, which are formatted only if a violation is reported.
  struct Logged {
    const ModelledMethod* method;
    std::unique_ptr<Message> request;
    std::unique_ptr<Message> response;
    std::optional<std::string> rejection;
    bool had_unknown_attempt;
    bool is_for_model = false;  ///< It was allowed and answered.
  };
  std::vector<Logged> log_;
};

}  // namespace orrery
