#pragma once

#include <vector>

#include "txn/coprocessor/columns.h"

namespace orrery::cop {

/// What a column of an answer holds.
struct SqlType {
  ColumnType type = ColumnType::kLongLong;
  int32_t fraction = 0;  ///< Of times and decimals: the number of fractional digits. Below 0: nobody said.
};

/// Of each column that the request's last executor gives. Requires: the executors could be made.
std::vector<SqlType> SchemaOf(const tipb::DAGRequest& request);

}  // namespace orrery::cop
