#include "faults/shrink/random_cuts.h"

#include <algorithm>
#include <vector>

#include "faults/shrink/capsule_edit.h"

namespace orrery::faults {
namespace {

/// Rounded down, so always fewer than `count` unless that is 0.
size_t KeptCount(size_t count, double keep) {
  return static_cast<size_t>(static_cast<double>(count) * keep);
}

Duration KeptSpan(Duration span, double keep) {
  return std::chrono::duration_cast<Duration>(span * keep);
}

/// `wanted` of the positions below `count`, ascending.
Kept SamplePositions(size_t count, size_t wanted, Random& random) {
  Kept kept;
  for (size_t i = 0; i < count; ++i) {
    if (random.Below(count - i) < wanted - kept.size()) kept.push_back(i);
  }
  return kept;
}

/// All positions but a contiguous run, or only such a run if at most half stay.
Kept ContiguousPositions(size_t count, CutRequest& request) {
  const size_t wanted = KeptCount(count, request.keep);
  const bool inside = request.keep <= 0.5 && request.random.Chance(0.5);
  const size_t length = inside ? wanted : count - wanted;
  // Runs at either end are drawn more often: failures rarely need the first or last entries.
  const size_t last = count - length;
  const size_t begin = request.random.Chance(0.3) ? last * request.random.Below(2) : request.random.Below(last + 1);
  Kept kept;
  for (size_t i = 0; i < count; ++i) {
    if ((i >= begin && i < begin + length) == inside) kept.push_back(i);
  }
  return kept;
}

Capsule CutWorkloads(const Capsule& capsule, CutRequest request) {
  const size_t count = capsule.workloads.size();
  Kept kept = SamplePositions(count, std::max<size_t>(1, KeptCount(count, request.keep)), request.random);
  const Kept accused = WorkloadsNamed(capsule, request.accused);
  if (!accused.empty()) {
    const size_t chosen = accused[request.random.Below(accused.size())];
    kept[request.random.Below(kept.size())] = chosen;
  }
  // A failure that no workload reported often needs no operation at all.
  const bool idle = accused.empty() && request.keep == 0;
  return WithWorkloads(idle ? WithOperations(capsule, {}) : capsule, kept);
}

Capsule CutClients(const Capsule& capsule, CutRequest request) {
  const size_t count = capsule.client_count();
  const Kept kept = SamplePositions(count, KeptCount(count, request.keep), request.random);
  Capsule smaller = capsule;
  size_t first = 0;
  for (CapsuleWorkload& workload : smaller.workloads) {
    std::erase_if(workload.operations, [&](const OperationEntry& entry) {
      return !std::binary_search(kept.begin(), kept.end(), first + entry.client);
    });
    first += workload.options.clients;
  }
  return WithoutIdleClients(smaller);
}

Capsule CutStores(const Capsule& capsule, CutRequest request) {
  Capsule smaller = capsule;
  const auto all = [&] { return smaller.cluster.stores + smaller.cluster.spares; };
  const size_t wanted = std::max<size_t>(1, KeptCount(all(), request.keep));
  while (all() > wanted) {
    const bool spare = smaller.cluster.spares > 0;
    smaller = WithoutStore(smaller, spare ? all() : 1 + request.random.Below(all()));
  }
  return smaller;
}

Capsule CutEnd(const Capsule& capsule, CutRequest request) {
  return CutAt(capsule, KeptSpan(capsule.safety, request.keep));
}

/// A window of the safety phase, moved to its beginning. Faults that last into the window stay.
Capsule CutWindow(const Capsule& capsule, CutRequest request) {
  const Duration length = KeptSpan(capsule.safety, request.keep);
  const Duration latest = capsule.safety - length;
  const Duration begin = request.random.Chance(0.5) ? latest : Duration(request.random.Between(0, latest.count()));
  Capsule window = CutAt(capsule, begin + length);
  std::erase_if(window.faults,
                [&](const FaultEntry& fault) { return !fault.anchor && fault.at + fault.lasts < begin; });
  for (CapsuleWorkload& workload : window.workloads) {
    std::erase_if(workload.operations, [&](const OperationEntry& entry) { return entry.start < begin; });
  }
  return WithGapsOf(window, {{.begin = Duration(0), .end = begin}}, Duration(0));
}

/// The same faults and operations in less time, so that more of them overlap.
Capsule Hurry(const Capsule& capsule, CutRequest request) {
  if (request.keep < 0.25) return capsule;  // Clients could not keep up.
  Capsule faster = capsule;
  faster.safety = KeptSpan(faster.safety, request.keep);
  for (FaultEntry& fault : faster.faults) fault.at = KeptSpan(fault.at, request.keep);
  for (CapsuleWorkload& workload : faster.workloads) {
    for (OperationEntry& entry : workload.operations) entry.start = KeptSpan(entry.start, request.keep);
  }
  return faster;
}

/// Fewer keys for the same operations, which then conflict more often.
Capsule FoldKeys(const Capsule& capsule, CutRequest request) {
  Capsule folded = capsule;
  for (CapsuleWorkload& workload : folded.workloads) {
    uint32_t& keys = workload.options.keys;
    keys = std::min(keys, std::max(2U, static_cast<uint32_t>(KeptCount(keys, request.keep))));
    for (OperationEntry& entry : workload.operations) entry.operation.key %= keys;
  }
  return folded;
}

Capsule CutFaults(const Capsule& capsule, CutRequest request) {
  const size_t count = capsule.faults.size();
  return WithFaults(capsule, request.random.Chance(0.5)
                                 ? ContiguousPositions(count, request)
                                 : SamplePositions(count, KeptCount(count, request.keep), request.random));
}

Capsule CutOperations(const Capsule& capsule, CutRequest request) {
  const std::vector<OperationPlace> places = OperationsByTime(capsule);
  return WithOperations(capsule, PlacesOf(places, ContiguousPositions(places.size(), request)));
}

/// Keeps the operations on some of the keys.
Capsule CutByKey(const Capsule& capsule, CutRequest request) {
  Capsule smaller = capsule;
  for (CapsuleWorkload& workload : smaller.workloads) {
    const Random keys = request.random.Split(workload.name);
    std::erase_if(workload.operations,
                  [&](const OperationEntry& entry) { return !keys.Split(entry.operation.key).Chance(request.keep); });
  }
  return smaller;
}

/// Keeps the operations that begin closest to a fault.
Capsule CutFarFromFaults(const Capsule& capsule, CutRequest request) {
  if (capsule.faults.empty()) return capsule;
  std::vector<OperationPlace> places = OperationsByTime(capsule);
  const auto distance = [&](const OperationPlace& place) {
    const Duration start = capsule.workloads[place.workload].operations[place.index].start;
    Duration nearest = Duration::max();
    for (const FaultEntry& fault : capsule.faults) nearest = std::min(nearest, std::chrono::abs(start - fault.at));
    return nearest;
  };
  std::ranges::stable_sort(places, {}, distance);
  places.resize(KeptCount(places.size(), request.keep));
  return WithOperations(capsule, places);
}

/// A thin sample of the operations that writes as many bytes, for failures that need regions or logs to grow.
Capsule CutKeepingVolume(const Capsule& capsule, CutRequest request) {
  if (request.keep == 0 || request.keep > 0.5) return capsule;
  const std::vector<OperationPlace> places = OperationsByTime(capsule);
  const Kept kept = SamplePositions(places.size(), KeptCount(places.size(), request.keep), request.random);
  return WithLargerValues(WithOperations(capsule, PlacesOf(places, kept)), static_cast<uint32_t>(1 / request.keep));
}

constexpr RandomCut kRandomCuts[] = {{"workloads", CutStage::kWorkloads, CutWorkloads},
                                     {"clients", CutStage::kScenario, CutClients},
                                     {"stores", CutStage::kScenario, CutStores},
                                     {"time", CutStage::kScenario, CutEnd},
                                     {"time window", CutStage::kScenario, CutWindow},
                                     {"pace", CutStage::kScenario, Hurry},
                                     {"keys", CutStage::kScenario, FoldKeys},
                                     {"faults", CutStage::kEntries, CutFaults},
                                     {"operations", CutStage::kEntries, CutOperations},
                                     {"operations by key", CutStage::kEntries, CutByKey},
                                     {"operations near faults", CutStage::kEntries, CutFarFromFaults},
                                     {"volume", CutStage::kEntries, CutKeepingVolume}};

}  // namespace

std::span<const RandomCut> RandomCuts() {
  return kRandomCuts;
}

Capsule Reseeded(const Capsule& capsule, Reseeding reseeding, Random random) {
  using sim::ChoiceStream;
  if (reseeding == Reseeding::kNone) return capsule;
  const uint64_t number = 1 + random.Below(1'000'000);
  Capsule other = reseeding < Reseeding::kTargets ? WithSaltsMoved(capsule, number) : Variant(capsule, number);
  if (reseeding == Reseeding::kSeed) {
    other.choices.seed += number;
    return other;
  }
  const auto restore = [&](ChoiceStream stream) {
    other.choices.salts[static_cast<size_t>(stream)] = capsule.choices.salts[static_cast<size_t>(stream)];
  };
  for (const ChoiceStream stream : {ChoiceStream::kNode, ChoiceStream::kDisk, ChoiceStream::kClock}) restore(stream);
  if (reseeding == Reseeding::kTiming) restore(ChoiceStream::kBuggify);
  if (reseeding != Reseeding::kTargets) return other;
  for (FaultEntry& fault : other.faults) {
    const FaultFields::Amount& amount = FaultFieldsOf(fault.kind).amount;
    if (amount.name == "draw" && random.Chance(0.5)) fault.amount = random.Between(amount.min, amount.max);
  }
  return other;
}

}  // namespace orrery::faults
