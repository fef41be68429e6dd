#include "sim/crash/call_stack.h"

#include <doctest/doctest.h>

#include <stdexcept>

namespace orrery::sim {
namespace {

TEST_CASE("PlainFunctionName: what a rebuild may change is left out") {
  CHECK(PlainFunctionName("_ZN4shop12_GLOBAL__N_15Price2OfEi") == "shop::Price::Of");
  CHECK(PlainFunctionName("_ZN4shop5PriceEi.cold") == "shop::Price");
  CHECK(PlainFunctionName("_ZN4shop3SumIiEET_S1_") == "shop::Sum");
  CHECK(PlainFunctionName("_ZZN4shop4SellEvENKUliE0_clEi") == "shop::Sell");
  CHECK(PlainFunctionName("_ZN4shop4NameB5cxx11Ev") == "shop::Name");
  CHECK(PlainFunctionName("price.isra.0") == "price");
  CHECK(PlainTypeName(typeid(std::out_of_range)) == "std::out_of_range");
}

TEST_CASE("TellingFrames: they begin with the code that failed, and not with the code that noticed it") {
  using enum StackFrame::Owner;
  const StackFrame frames[] = {{"orrery::sim::ReportCrashOnce", "", kProgram}, {"abort", "", kSystem},
                               {"orrery::AssertionFailed", "", kProgram},      {"orrery::Result::value", "", kLibrary},
                               {"shop::Sell", "sell.cc:3", kLibrary},          {"orrery::Fiber::Main", "", kProgram}};
  CHECK(FramesText(TellingFrames(frames, true)) == "\n  at shop::Sell (sell.cc:3)");
  const StackFrame of_store[] = {{"rand", "orrery-sim", kProgram},
                                 {"Guard", "os_interposer.cc:7", kProgram},
                                 {"Draw", "peer.cc:3", kProgram},
                                 {"orrery::Fiber::Main", "fiber.cc:9", kProgram}};
  CHECK(FramesText(TellingFrames(of_store, false)) == "\n  at Draw (peer.cc:3)\n  at orrery::Fiber::Main (fiber.cc:9)");
}

}  // namespace
}  // namespace orrery::sim
