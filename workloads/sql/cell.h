#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "api/proto/tipb.pb.h"
#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

/// Encodes and decodes SQL values as a client does, independently of the coprocessor's code. Nothing here suspends.
namespace orrery::sql {

enum class Type : uint8_t { kInt, kUnsigned, kReal, kDecimal, kText, kDatetime, kTimestamp, kDuration, kJson };

/// Null, or by Type: a decimal in units of 1e-9, a DATETIME or TIMESTAMP (UTC) in seconds since 2024-01-01 and within
/// that January, a duration in seconds. Cells of one type compare as in SQL's ORDER BY.
using Cell = std::variant<std::monostate, int64_t, double, Bytes>;
using Row = std::vector<Cell>;

inline constexpr int64_t kDecimalOne = 1'000'000'000;
inline constexpr int64_t kDecimalCent = kDecimalOne / 100;
inline constexpr int64_t kSecondsPerDay = 86'400;

inline bool IsNull(const Cell& cell) {
  return std::holds_alternative<std::monostate>(cell);
}
/// The only JSON values that cells hold, in TiDB's binary form.
std::span<const ByteView> JsonValues();

/// MySQL's number of the type, and its column flags.
int32_t MysqlType(Type type);
int32_t MysqlFlags(Type type);

/// Eight bytes that compare as the numbers do.
Bytes OrderedNumber(int64_t number);
/// As a constant in an expression. Requires: not null; a decimal is a whole number of cents below 10,000.
Bytes EncodeConstant(const Cell& cell, Type type);
/// As a column of a row in format 2. Requirements as of EncodeConstant.
Bytes EncodeStored(const Cell& cell, Type type);
/// As a datum. `ordered`: in the form of index keys, whose bytes compare as the values do.
Bytes EncodeDatum(const Cell& cell, Type type, bool ordered);

/// kCorruption unless `bytes` are exactly one datum of this type.
Result<Cell> DecodeDatum(ByteView bytes, Type type);
/// In either encoding. `zone_offset`: the session's seconds east of UTC. kCorruption: malformed, or of other types.
Result<std::vector<Row>> DecodeRows(const tipb::SelectResponse& response, std::span<const Type> types,
                                    int64_t zone_offset);

/// For reports.
std::string Describe(const Row& row);

}  // namespace orrery::sql
