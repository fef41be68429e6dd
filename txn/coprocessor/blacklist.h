#pragma once

#include <string>
#include <vector>

namespace orrery::cop {

/// Returns the functions that TiDB pushes down but stores refuse, by their names in mysql.expr_pushdown_blacklist.
std::vector<std::string> FunctionsToBlacklist();

}  // namespace orrery::cop
