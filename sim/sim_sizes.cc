#include "sim/sim_sizes.h"

#include "sim/world.h"

namespace orrery::sim {
namespace {

constexpr Duration kSizePeriod = milliseconds(400);
constexpr Duration kSmallPartOfPeriod = milliseconds(300);
constexpr uint64_t kSmallSizeMax = 3;

}  // namespace

SimSizes::SimSizes(World& world) : world_(world), any_(world.choices().BuggifyActive("size.any")) {}

size_t SimSizes::SizeAt(const char* site) {
  if (!any_ || world_.Now() % kSizePeriod >= kSmallPartOfPeriod || world_.HaveAllSitesEnded()) return 0;
  const auto [drawn, is_new] = drawn_.try_emplace(site, 0);
  const Choices& choices = world_.choices();
  if (is_new && choices.BuggifyActive(site)) {
    drawn->second = 1 + Choices::Scale(choices.Word(ChoiceStream::kBuggify, Hash64(site), 1), kSmallSizeMax);
  }
  return drawn->second;
}

void SimSizes::OnEffect(const char* site) {
  world_.probes().Hit(site);
}

}  // namespace orrery::sim
