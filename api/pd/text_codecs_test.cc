#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "api/pd/pd_admin_api.h"
#include "api/too_old.h"

// Typed values that release 0.1.0 sends as text: the spellings here are its wire format.

namespace orrery {
namespace {

TEST_CASE("Text codecs: store conditions keep their wire spelling") {
  for (const auto& [condition, name] : {std::pair{StoreCondition::kUp, "up"},
                                        {StoreCondition::kSilent, "silent"},
                                        {StoreCondition::kDown, "down"},
                                        {StoreCondition::kDraining, "draining"},
                                        {StoreCondition::kTombstone, "tombstone"}}) {
    CHECK(std::string(StoreConditionName(condition)) == name);
    CHECK(DecodePd<StoreDetail>(EncodePd(StoreDetail{.state = name}))->condition() == condition);
  }
  CHECK(StoreOverview{.state = "evicting"}.condition() == StoreCondition::kUnknown);
}

TEST_CASE("Text codecs: operator progress keeps its wire spelling") {
  for (const auto& [progress, name] : {std::pair{OperatorProgress::kRunning, "under way"},
                                       {OperatorProgress::kFinished, "finished"},
                                       {OperatorProgress::kCancelled, "cancelled"},
                                       {OperatorProgress::kTimedOut, "timed out"}}) {
    CHECK(std::string(OperatorProgressName(progress)) == name);
    CHECK(OperatorOverview{.state = name}.progress() == progress);
  }
  CHECK(OperatorOverview().progress() == OperatorProgress::kUnknown);
}

TEST_CASE("Text codecs: a read below the safe point keeps its wire spelling") {
  const std::string abort = EncodeReadTooOld(Timestamp(5), Timestamp(9));
  CHECK(abort == "the read as of 5 is too old: the safe point is 9");
  CHECK(IsReadTooOld(abort));
  CHECK_FALSE(IsReadTooOld("key is empty"));
}

}  // namespace
}  // namespace orrery
