#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/page/cluster_survey.h"

/// Diagnoses a cluster's problems for `ctl health`, the metrics and the cluster page. All functions are pure.
namespace orrery {

enum class Severity : uint8_t {
  kNotice,    ///< Intended, but not to be forgotten.
  kWarning,   ///< The cluster serves, with less redundancy or speed.
  kCritical,  ///< Some requests fail.
};
std::string_view SeverityName(Severity severity);

/// One problem of a cluster, with its remedy, in words for an operator.
struct Problem {
  Severity severity = Severity::kWarning;
  std::string_view kind;  ///< A constant name, such as "broken_link".
  std::string text;       ///< One line.
  std::string remedy;
};

/// The worst first. Empty for a healthy cluster.
std::vector<Problem> Diagnose(const ClusterFindings& findings);

/// Why a store leaves. The reason decides which other stores count towards a majority meanwhile.
enum class Departure : uint8_t {
  kStop,     ///< An operator stops it. A damaged store that may give up its data at any moment does not count.
  kRebuild,  ///< It gives up its data. A store in maintenance, which may stop at any moment, does not count.
  kFailure,  ///< It cannot serve in any case, so all others count.
};

/// What would lose its majority if `store` left now, in sentences; also what keeps this from being known. Empty if
/// the store may leave. Only voters that answer and are caught up count.
std::vector<std::string> ObstaclesToStopping(const ClusterFindings& findings, StoreId store,
                                             Departure departure = Departure::kStop);

}  // namespace orrery
