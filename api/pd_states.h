#pragma once

#include <cstdint>
#include <string_view>

/// States that the placement driver's messages carry as text. This codec is the only place that knows the spelling,
/// which is part of the wire format and of the CLI's output: never change it. Code decides on the enums.
namespace orrery {

/// A store as the placement driver sees it.
enum class StoreCondition : uint8_t {
  kUp,
  kSilent,  ///< No heartbeat for some seconds.
  kDown,
  kDraining,  ///< Whether it runs or not.
  kTombstone,
  kUnknown,  ///< Of a later release.
};
std::string_view StoreConditionName(StoreCondition condition);
StoreCondition ParseStoreCondition(std::string_view name);

/// How far an operator is.
enum class OperatorProgress : uint8_t {
  kRunning,
  kFinished,
  kCancelled,
  kTimedOut,
  kUnknown,  ///< Of a later release.
};
std::string_view OperatorProgressName(OperatorProgress progress);
OperatorProgress ParseOperatorProgress(std::string_view name);

}  // namespace orrery
