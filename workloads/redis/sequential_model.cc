#include "workloads/redis/sequential_model.h"

#include <fmt/format.h>

#include <array>
#include <set>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

using StepKind = SequentialStep::Kind;

struct ModelString {
  std::optional<int64_t> value = {};
  uint64_t expires_ms = 0;
  uint64_t expired_ms = 0;  ///< If that is why it is absent.
  uint64_t written_us = 0;  ///< The latest time that a writer was told.
  uint64_t exact_us = 0;    ///< Likewise, of the writers within one region.
  size_t messages = 0;      ///< Later writers' messages are not among the first so many.

  auto operator<=>(const ModelString&) const = default;
};
using ModelStrings = std::array<ModelString, kSequentialKeys>;

void StoreInModel(ModelString& key, int64_t value, uint64_t expires_ms) {
  key.value = value;
  key.expires_ms = expires_ms;
  key.expired_ms = 0;
}

/// Whether the key's state agrees with the time at which the step reads it.
bool IsTimely(const ModelString& key, const SequentialStep& step) {
  const uint64_t now_ms = std::max(step.not_before_ms, step.time_us / 1000);
  if (key.value) return key.expires_ms == 0 || key.expires_ms > now_ms;
  return step.time_us == 0 || key.expired_ms <= now_ms;
}

class SequentialSearch {
 public:
  SequentialSearch(const std::vector<SequentialStep>& steps, bool exact) : steps_(steps), exact_(exact) {
    for (size_t i = 0; i < steps.size(); ++i) required_ |= steps[i].answered || steps[i].message ? 1U << i : 0;
  }

  bool Explains(uint32_t done, const ModelStrings& keys) {
    if ((done & required_) == required_) return true;
    if (!tried_.insert({done, keys}).second) return false;
    for (size_t i = 0; i < steps_.size(); ++i) {
      if ((done & (1U << i)) != 0 || (steps_[i].after & ~done) != 0) continue;
      if (ModelStrings next = keys; Run(steps_[i], next) && Explains(done | (1U << i), next)) return true;
    }
    for (size_t i = 0; i < keys.size(); ++i) {
      if (keys[i].expires_ms == 0 || keys[i].expires_ms == kSequentialFarMs) continue;
      ModelStrings next = keys;
      next[i].value.reset();
      next[i].expired_ms = std::exchange(next[i].expires_ms, 0);
      if (Explains(done, next)) return true;
    }
    return false;
  }

 private:
  /// False if the step cannot come next.
  bool Run(const SequentialStep& step, ModelStrings& keys) const {
    std::vector<std::optional<int64_t>> reply;
    ModelString& first = keys.at(step.keys.front());
    if (step.kind != StepKind::kSet && !IsTimely(first, step)) return false;
    switch (step.kind) {
      case StepKind::kRead:
        for (const size_t key : step.keys) {
          if (!IsTimely(keys.at(key), step)) return false;
          reply.push_back(keys[key].value);
        }
        break;
      case StepKind::kSet: StoreInModel(first, step.number, step.expires_ms); break;
      case StepKind::kIncrement:
        StoreInModel(first, first.value.value_or(0) + 1, first.expires_ms);
        reply.push_back(first.value);
        break;
      case StepKind::kRenew:
        reply.emplace_back(first.value ? 1 : 0);
        if (first.value) first.expires_ms = kSequentialFarMs;
        break;
      case StepKind::kPass:
        reply.push_back(first.value);
        if (!Pass(step, keys.at(step.keys.back()))) return false;
    }
    return !step.answered || reply == step.reply;
  }

  bool Pass(const SequentialStep& step, ModelString& to) const {
    StoreInModel(to, step.number, 0);
    const bool exact = exact_ && !step.spans_regions;
    if (exact && step.message && *step.message < std::exchange(to.messages, *step.message + 1)) return false;
    if (!step.answered) return true;
    if (exact && step.time_us <= std::exchange(to.exact_us, step.time_us)) return false;
    return step.time_us / 1000 >= std::exchange(to.written_us, step.time_us) / 1000;
  }

  const std::vector<SequentialStep>& steps_;
  const bool exact_;
  uint32_t required_ = 0;
  std::set<std::pair<uint32_t, ModelStrings>> tried_;
};

}  // namespace

std::string SequentialStep::ToString() const {
  constexpr const char* kNames[] = {"read", "set", "increment", "renew", "pass"};
  std::string text = fmt::format("{} {}", kNames[static_cast<size_t>(kind)], fmt::join(keys, ","));
  if (kind == Kind::kSet || kind == Kind::kPass) text += fmt::format(" = {}", number);
  if (expires_ms != 0) text += fmt::format(" until {} ms", expires_ms);
  text += fmt::format(", after {:#x} and {} ms:", after, not_before_ms);
  for (const std::optional<int64_t>& value : reply) text += value ? fmt::format(" {}", *value) : " nil";
  if (time_us != 0) text += fmt::format(" at {} us", time_us);
  if (message) text += fmt::format(" message {}", *message);
  return answered ? text : text + " unknown";
}

std::string JudgeSequential(const std::vector<SequentialStep>& steps, bool exact) {
  ORRERY_ASSERT(steps.size() <= kSequentialStepsMax);
  if (SequentialSearch(steps, exact).Explains(0, {})) return "";
  std::string report = "no single Redis gives these results";
  for (size_t i = 0; i < steps.size(); ++i) report += fmt::format("\n  {}. {}", i, steps[i].ToString());
  return report;
}

}  // namespace orrery
