#pragma once

#include <cstdint>
#include <string_view>

/// States that PD's messages carry as text. Only this codec knows the spelling, which is part of the wire format and of
/// the CLI's output: never change it. All other code uses the enums.
namespace orrery {

/// The state of a store, as PD sees it.
enum class StoreCondition : uint8_t {
  kUp,
  kSilent,  ///< The store has sent no heartbeat for some seconds.
  kDown,
  kDraining,  ///< The store is being emptied, whether it is running or not.
  kTombstone,
  kUnknown,  ///< A state that only a later release knows.
};
std::string_view StoreConditionName(StoreCondition condition);
StoreCondition ParseStoreCondition(std::string_view name);

/// The state of an operator: running, or the way in which it ended.
enum class OperatorProgress : uint8_t {
  kRunning,
  kFinished,
  kCancelled,
  kTimedOut,
  kUnknown,  ///< A state that only a later release knows.
};
std::string_view OperatorProgressName(OperatorProgress progress);
OperatorProgress ParseOperatorProgress(std::string_view name);

}  // namespace orrery
