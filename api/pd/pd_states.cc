#include "api/pd/pd_states.h"

#include <algorithm>
#include <array>

namespace orrery {
namespace {

/// In the order of the enums; the last is kUnknown.
constexpr std::array<std::string_view, 6> kStoreConditionNames = {"up",       "silent",    "down",
                                                                  "draining", "tombstone", "unknown"};
constexpr std::array<std::string_view, 5> kOperatorProgressNames = {"under way", "finished", "cancelled", "timed out",
                                                                    "unknown"};

template <class State, size_t kCount>
State StateNamed(const std::array<std::string_view, kCount>& names, std::string_view name) {
  static_assert(static_cast<size_t>(State::kUnknown) == kCount - 1);
  return static_cast<State>(std::find(names.begin(), names.end() - 1, name) - names.begin());
}

}  // namespace

std::string_view StoreConditionName(StoreCondition condition) {
  return kStoreConditionNames.at(static_cast<size_t>(condition));
}

StoreCondition ParseStoreCondition(std::string_view name) {
  return StateNamed<StoreCondition>(kStoreConditionNames, name);
}

std::string_view OperatorProgressName(OperatorProgress progress) {
  return kOperatorProgressNames.at(static_cast<size_t>(progress));
}

OperatorProgress ParseOperatorProgress(std::string_view name) {
  return StateNamed<OperatorProgress>(kOperatorProgressNames, name);
}

}  // namespace orrery
