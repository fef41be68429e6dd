#pragma once

#include <vector>

#include "server/health/diagnosis.h"

namespace orrery {

/// Reports the addresses that other stores cannot connect to. Clients may be on a network that stores do not reach, so
/// a client address is a warning only if another store's address of that kind works. Pure.
std::vector<Problem> DiagnoseAddresses(const ClusterFindings& findings);

}  // namespace orrery
