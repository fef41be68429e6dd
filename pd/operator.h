#pragma once

#include <string>
#include <vector>

#include "api/pd/pd_instruction.h"
#include "api/pd/pd_reports.h"
#include "runtime/base/ids.h"

namespace orrery {

Step AddLearner(StoreLife store);
Step Promote(StoreLife store, StoreLife instead_of = {});
Step Remove(StoreLife store);
Step TransferLeader(StoreLife to, StoreLife instead_of = {});
Step Split(const Region& region, std::vector<Bytes> keys);
Step Absorb(const Region& target, const Region& source);

enum class StepState : uint8_t {
  kToDo,
  kDone,
  kImpossible,  ///< The region has changed so that it cannot be done any more.
};
/// What a report says about a step.
StepState Judge(const Step& step, const RegionReport& report);

/// Why there is an operator. More urgent ones first.
enum class Purpose : uint8_t { kRepair, kRequest, kBalance };

/// A change of one region, step by step.
struct Operator {
  OperatorId id;  ///< Given by Operators::Start.
  RegionId region;
  Purpose purpose = Purpose::kRepair;
  std::string reason;  ///< A sentence for people.
  std::vector<Step> steps;
  bool scatters = false;    ///< Made by RequestScatter.
  bool moves_load = false;  ///< Made by PlanHot.
  /// The neighbour that the region is to be merged with, which balancing leaves where it is meanwhile.
  RegionId partner = {};

  friend bool operator==(const Operator&, const Operator&) = default;
};

/// "promote store 4 instead of store 2".
std::string ToString(const Step& step);
/// "add a learner on store 4, promote store 4 instead of store 2, remove store 2".
std::string ToString(const std::vector<Step>& steps);

}  // namespace orrery
