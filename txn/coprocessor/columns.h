#pragma once

#include <optional>
#include <vector>

#include "api/proto/tipb.pb.h"
#include "txn/coprocessor/datum.h"

namespace orrery::cop {

/// MySQL's numbers of column types, as far as they are told apart here.
enum class ColumnType : int32_t {
  kTiny = 1,
  kShort = 2,
  kLong = 3,
  kFloat = 4,
  kDouble = 5,
  kTimestamp = 7,
  kLongLong = 8,
  kInt24 = 9,
  kDate = 10,
  kDuration = 11,
  kDatetime = 12,
  kYear = 13,
  kVarchar = 15,
  kBit = 16,
  kJson = 245,
  kNewDecimal = 246,
  kEnum = 247,
  kSet = 248,
  kTinyBlob = 249,
  kChar = 254,
  kGeometry = 255,
};
inline constexpr uint32_t kUnsignedFlag = 32;

/// CHAR, VARCHAR, TEXT and their binary forms.
bool IsString(ColumnType type);

/// A column that a scan gives.
struct Column {
  int64_t id = 0;
  ColumnType type = ColumnType::kLongLong;
  int32_t collation = 0;
  bool is_unsigned = false;
  bool is_handle = false;        ///< The row's number, which stands in its key.
  bool is_used = true;           ///< Else nobody looks at it, and it may be null.
  std::optional<Bytes> missing;  ///< Of rows that were written before the column was there: a datum.

  static Column Of(const tipb::ColumnInfo& info);
  /// Gives a stored value the column's subtype and collation. kCorruption: it cannot be of that type.
  Status Annotate(Value& value) const;
  DatumForm form() const { return type == ColumnType::kDuration ? DatumForm::kDuration : DatumForm::kCompact; }
};

/// Reads the stored form of rows: TiDB's format 2, and the older one, which is a list of datums.
class RowReader {
 public:
  explicit RowReader(std::vector<Column> columns);

  const std::vector<Column>& columns() const { return columns_; }
  /// One value for each column. They live as long as `stored`, and until the next call. kCorruption. May suspend.
  Status Read(int64_t handle, ByteView stored, Row& row);

 private:
  Status ReadOld(ByteView stored, Row& row);
  Status ReadNew(ByteView stored, Row& row);
  Status FillMissing(size_t column, Row& row);

  std::vector<Column> columns_;
  std::vector<Bytes> unpacked_;  ///< One for each column.
  std::vector<uint8_t> found_;   ///< Likewise.
};

}  // namespace orrery::cop
