#include "workloads/range_deletions.h"

#include <algorithm>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// A further pass shows only if an answer was lost, and the key was written and then found absent meanwhile. Each one
/// that is allowed for doubles the states of the linearizability search.
constexpr size_t kRepeatedPassesMax = 3;

}  // namespace

RangeDeletions::Writing::Writing(RangeDeletions& all, check::Value key, check::Value value)
    : all_(all), key_(key), value_(value) {
  Key& known = all_.keys_[key_.code()];
  known.written.push_back(value_);
  for (auto& [number, passes] : known.deletions) passes.losses.push_back(all_.recorder_.MayVanish(key_, value_));
}

RangeDeletions::Writing::~Writing() {
  std::vector<check::Value>& written = all_.keys_[key_.code()].written;
  const auto ours = std::find(written.begin(), written.end(), value_);
  ORRERY_ASSERT(ours != written.end());
  written.erase(ours);
}

RangeDeletions::Deleting::Deleting(RangeDeletions& all, const std::vector<check::Value>& keys)
    : all_(all), number_(++all.deletions_), keys_(keys) {
  for (const check::Value key : keys_) {
    Key& known = all_.keys_[key.code()];
    Passes& passes = known.deletions[number_];
    while (passes.repeats.size() < kRepeatedPassesMax) {
      passes.repeats.push_back(all_.recorder_.InvokeAside(check::Write(key, check::kNil)));
    }
    for (const check::Value value : known.written) passes.losses.push_back(all_.recorder_.MayVanish(key, value));
  }
}

void RangeDeletions::Deleting::End(check::Outcome outcome) {
  check::History& history = all_.recorder_.history();
  for (const check::Value key : std::exchange(keys_, {})) {
    const Passes passes = std::move(all_.keys_[key.code()].deletions.extract(number_).mapped());
    const size_t possible = outcome == check::Outcome::kOk ? passes.losses.size() : 0;
    for (size_t i = 0; i < passes.repeats.size(); ++i) {
      history.Complete(passes.repeats[i], i < possible ? check::Outcome::kOk : check::Outcome::kFail);
    }
    if (outcome == check::Outcome::kUnknown) continue;
    for (const check::OpIndex loss : passes.losses) history.Complete(loss, check::Outcome::kFail);
  }
}

}  // namespace orrery
