#pragma once

#include <optional>
#include <vector>

#include "txn/coprocessor/context.h"
#include "txn/coprocessor/schema.h"
#include "txn/coprocessor/value.h"

namespace orrery::cop {

/// Writes an answer column by column, as TiDB keeps rows in memory: it takes them as they are. All numbers are
/// little-endian. For each column of a chunk:
///
///   rows (4 bytes), nulls among them (4 bytes); if there are any, a bit for each row that is no null
///   if the sizes differ: where each value begins, and where the last one ends (8 bytes each)
///   the values; nulls of a fixed size are zeros
class ChunkWriter {
 public:
  /// nullopt: the request does not want this, or of one of its columns it cannot be had; then the answer is datums.
  /// Requires: the executors could be made, and give all columns that are wanted.
  static std::optional<ChunkWriter> For(const tipb::DAGRequest& request, const TimeZone& zone);

  /// Takes the columns that the request wants. kInvalidArgument: a value is none of its column's type.
  Status Add(const Row& row, Context& context, tipb::SelectResponse& response);
  /// Writes the rows that are not in `response` yet.
  void Finish(tipb::SelectResponse& response);

 private:
  struct Column {
    SqlType type;
    uint32_t offset = 0;  ///< In a row.
    uint32_t nulls = 0;
    Bytes present;  ///< A bit for each row.
    Bytes ends;     ///< Of values, if their sizes differ.
    Bytes values;

    size_t size() const { return ends.size() + values.size(); }
  };

  Status AddValue(const Value& value, Column& column, Context& context) const;
  Status AppendValue(const Value& value, Column& column, Context& context) const;
  void AppendTo(Bytes& out, Column& column) const;

  std::vector<Column> columns_;
  uint32_t rows_ = 0;
};

}  // namespace orrery::cop
