#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/pd/pd_states.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"

/// The decisions of `ctl reconcile`. Everything here is pure.
namespace orrery::cli {

/// The stores that a cluster should have: those at the first `count` of a series of numbered addresses.
struct WantedStores {
  std::string pattern;  ///< An address with its port, in which "{}" stands for the number.
  uint32_t count = 0;
  uint32_t shards = 1;  ///< Of each, on the ports that follow its own.

  std::string AddressOf(uint32_t number) const;
  /// Returns nullopt if `address` is not of the series.
  std::optional<uint32_t> NumberOf(std::string_view address) const;
};

/// What is known about a cluster. Each state but the last rests on answers, and never on silence.
enum class ClusterState : uint8_t {
  kNeverFounded,  ///< Every wanted address answers as a blank process.
  kServing,       ///< The placement driver has listed the stores.
  kDown,          ///< Stores of a cluster answer, but its placement driver does not.
  kUnknown,
};

/// A store whose address is of the series. Other stores are left alone.
struct NumberedStore {
  uint32_t number = 0;
  StoreId id;
  StoreCondition condition = StoreCondition::kUnknown;  ///< Only a serving cluster tells this and the rest.
  uint32_t replicas = 0;
  bool holds_driver = false;     ///< It is a member of the placement driver.
  uint32_t shard = 0;            ///< Above 0: it is a further shard of the store with that number.
  bool is_switched_off = false;  ///< Its first shard has said that the machine runs too few shards to include it.

  bool IsWanted(const WantedStores& wanted) const { return number < wanted.count && shard < wanted.shards; }
};

/// One look at a cluster and at its names.
struct Observation {
  ClusterState state = ClusterState::kUnknown;
  std::vector<NumberedStore> stores;  ///< Without removed ones. If the cluster is down, they may be out of date.
  uint32_t other_stores = 0;          ///< The number of stores whose addresses are not of the series.
  /// The numbers from `count` on whose processes may still exist, because the name server has not denied their names.
  std::vector<uint32_t> surplus;
  bool knows_names = false;  ///< The name server has given an address for a wanted store.
  std::string silence;       ///< Which wanted stores do not answer, and why.
};

/// When a deployment tool runs the command.
enum class ReconcileStep : uint8_t {
  kBefore,   ///< Before it changes any process.
  kInstall,  ///< Beside the processes of a new installation, whose directories may hold a cluster.
  kAfter,    ///< After it has changed them.
};

/// What to do about one observation. The caller then looks again, unless `is_done` and all actions have succeeded.
struct ReconcilePlan {
  Status refusal;    ///< Not ok: the operator must act, and nothing else counts.
  std::string note;  ///< What is awaited, or what was found.
  bool is_done = false;
  bool founds = false;  ///< Found the cluster, or finish its founding, and wait until all wanted stores have joined.
  bool sets_settings = false;
  std::vector<StoreId> keep;
  std::vector<StoreId> drain;
  std::vector<StoreId> remove;
};

/// `has_stayed_down` says that the cluster has been down for longer than a start takes.
ReconcilePlan PlanReconciling(ReconcileStep step, const WantedStores& wanted, const Observation& seen,
                              bool has_stayed_down);

}  // namespace orrery::cli
