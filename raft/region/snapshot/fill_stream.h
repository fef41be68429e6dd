#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "api/region.h"
#include "raft/region/snapshot/fill_import.h"
#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/ids.h"
#include "runtime/base/key_span.h"
#include "runtime/base/status.h"
#include "runtime/fiber/mutex.h"
#include "storage/snapshot_chunk.h"

namespace orrery {

class Peer;
class Store;

/// The leader's side of one fill (raft/region/fill.h). It passes rows to all members of the region, and seals them when
/// all have imported them. Fills::Begin makes it. One fiber at a time may call Add and Seal.
///
/// Both fail with kConflict when a member has failed, the leadership or the region has changed, or nothing has happened
/// for RegionOptions::snapshot_patience. The fill has then ended, and the range is as it was.
class FillStream {
 public:
  /// Requires: `leader` leads. `store` must outlive the stream.
  FillStream(Store& store, const Peer& leader, KeySpan keys);

  /// Fails with kConflict unless all members hold the committed entries within an election timeout. A store that sends
  /// but receives nothing is not silent, and only this shows it before the region's writes wait for it. Suspends.
  Status AwaitMembers();
  /// Adds a row. Fails with kInvalidArgument unless it is one of FilledRows(keys()) and follows the earlier rows of its
  /// family. Suspends while a member is behind, so that memory is bounded.
  Status Add(const SnapshotRow& row);
  /// Makes the rows part of the region's state on every member. `check` sees the state that they join, and may refuse;
  /// it must not suspend. Fails with kUnknownOutcome if the seal may yet be committed. Call it once. Suspends.
  Status Seal(FunctionRef<Status(const Peer&)> check);
  /// Ends the fill without effect, unless its seal was proposed. Does not suspend.
  void Fail(const Status& why);

  const KeySpan& keys() const { return keys_; }
  bool has_ended() const { return !status_.ok() || members_.empty(); }

  /// Returns the next chunk for `member`, or nullopt after the last one. Suspends.
  Result<std::optional<Bytes>> NextChunk(PeerId member);
  /// Records whether `member` has imported the rows durably. Does not suspend.
  void OnMemberDone(PeerId member, bool has_imported);

 private:
  /// The rows of one column family.
  struct Family {
    SnapshotChunkBuilder chunk{0, 0};
    uint64_t chunks = 0;
    uint64_t rows = 0;  ///< The number of rows in the finished chunks.
    Bytes last_key;
  };

  /// Returns the replica that leads, and fails unless its term and its region are still those of the beginning.
  Result<Peer*> Leader();
  Status FinishChunk(size_t family, bool is_last);
  void Send(Bytes chunk);
  Status Await(FunctionRef<bool()> condition);
  Status ImportEverywhere(LogIndex after, FunctionRef<Status(const Peer&)> check);

  Store& store_;
  RegionId region_;
  RegionEpoch epoch_;
  PeerId self_;
  Term term_;
  KeySpan keys_;
  std::array<Family, kFillFamilies> families_;
  std::map<PeerId, std::deque<Bytes>> members_;  ///< The members that have not imported, with their waiting chunks.
  bool has_sent_all_ = false;
  Status status_;
  Condition changed_{"fill"};
};

}  // namespace orrery
