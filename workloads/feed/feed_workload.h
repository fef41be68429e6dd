#pragma once

#include "client/backup/encrypted_store.h"
#include "client/backup/restorable.h"
#include "runtime/encryption/seeded_keys.h"
#include "workloads/admin/late_copies.h"
#include "workloads/backup/memory_store.h"
#include "workloads/feed/erasable_keys.h"
#include "workloads/txn/ledger_workload.h"

namespace orrery {

/// A workload that tests change feeds. Client 0 keeps a copy of the workload's keys from a change feed, which it opens
/// anew from its cursor for each operation. Client 1 stores the changes beside backups, and replays them to random
/// timestamps. The others write, leave locks behind, and erase ranges with their history.
class FeedWorkload final : public LedgerWorkload {
 public:
  static constexpr std::string_view kName = "feed";
  static constexpr std::string_view kInvariant =
      "a feed delivers every commit once and in order, and a copy or a replay of it equals the history at its time";

  using LedgerWorkload::LedgerWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kInvariant; }
  bool needs_simulator() const override { return true; }
  Operation Draw(uint32_t client, Random random) const override;
  /// The feed has to catch up with no other reader's help, and its copy to equal a scan.
  Status Finish(WorkloadClient& client, Deadline deadline) override;

 protected:
  Status Perform(Step& step) override;

 private:
  using Rows = std::map<Bytes, Bytes>;
  /// The consumer's durable state: its cursor and its copy of the rows.
  struct Copy {
    Moment cursor;  ///< None: it needs a snapshot.
    Rows rows;
    std::map<Bytes, Timestamp> changed;  ///< When each shared key was last delivered.
  };

  // feed_workload.cc
  Status WriteErasable(Step& step);
  Status EraseGeneration(Step& step);
  Bytes Prefix() const { return options().key_prefix + Bytes(kName) + "/"; }
  Bytes GenerationPrefix(size_t generation) const;
  bool IsErasable(const Bytes& key) const { return key.starts_with(Prefix() + "erased/"); }
  /// Has the ledger judge a shared key's value in `rows`.
  Status Observe(const Rows& rows, const Bytes& key, Timestamp at);
  /// The same for all shared keys. Judges the other keys at once.
  Status ObserveAll(const WorkloadClient& client, const Rows& rows, Timestamp at, ErasableKeys::Past past);

  // feed_consumer.cc
  /// Takes up to `batches`. With `until`, it ends there.
  Status Consume(Step& step, uint64_t batches, Timestamp until = {});
  Status ApplyEvent(const FeedEvent& event, Copy& copy);
  Status CheckNoneMissed(const Copy& copy, const Bytes& key, Timestamp up_to);
  /// Compares the shared keys of `copy` with the cluster's at its cursor, if the cluster answers soon.
  Status CompareWithCluster(Step& step, const Copy& copy);

  // feed_follower.cc
  Status Follow(Step& step);
  /// `began`: before the follower ran.
  Status CheckFollowersHold(Step& step, Timestamp began);
  Status CompareMoment(Step& step, const backup::JobOptions& job);

  Copy copy_;
  ErasableKeys erasable_;
  std::map<Bytes, LateCopies> late_writes_;                    ///< Of each erasable key.
  MemoryObjectStore* const stored_ = new MemoryObjectStore();  ///< `objects_` owns it, and encrypts.
  const std::unique_ptr<backup::ObjectStore> objects_ =
      backup::UnlockStore(std::unique_ptr<backup::ObjectStore>(stored_), encryption::SeededKeys(Random(0))).value();
  backup::Repository repository_{*objects_};
  std::map<std::string, Timestamp> holds_seen_;  ///< By name: when a hold of the follower was first checked.
  Timestamp saved_;                              ///< The latest moment that the follower has called durable.
};

}  // namespace orrery
