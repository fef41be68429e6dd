#include "txn/coprocessor/chunk.h"

#include <fmt/core.h>

#include <algorithm>
#include <bit>

#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/expression.h"

namespace orrery::cop {
namespace {

using Kind = Value::Kind;

constexpr TunableSize kRowsInChunk("size.txn.coprocessor.chunk_rows", 1024);

bool HoldsBytes(ColumnType type) {
  return IsString(type) || type == ColumnType::kJson;
}

/// Of a value. 0: they differ; nullopt: TiDB has it in a form that is not there.
std::optional<size_t> SizeOf(ColumnType type) {
  switch (type) {
    case ColumnType::kFloat: return sizeof(float);
    case ColumnType::kTiny:
    case ColumnType::kShort:
    case ColumnType::kLong:
    case ColumnType::kLongLong:
    case ColumnType::kInt24:
    case ColumnType::kYear:
    case ColumnType::kDouble:
    case ColumnType::kTimestamp:
    case ColumnType::kDate:
    case ColumnType::kDatetime:
    case ColumnType::kDuration: return sizeof(uint64_t);
    case ColumnType::kNewDecimal: return Decimal::kStructSize;
    default: break;
  }
  return HoldsBytes(type) ? std::optional<size_t>(0) : std::nullopt;
}

/// TiDB's form: year, month, the same bits from the day to the second, 20 bits of microseconds, and four that tell the
/// type.
uint64_t InMemory(PackedTime time, const SqlType& type) {
  constexpr uint64_t kIsDate = 0b1110;
  const auto fraction = static_cast<uint64_t>(std::clamp(type.fraction, 0, 6));
  const uint64_t tail =
      type.type == ColumnType::kDate ? kIsDate : fraction << 1 | (type.type == ColumnType::kTimestamp ? 1 : 0);
  return time.year() << 50 | time.month() << 46 | (time.bits & PackedTime::kDayToSecond) | time.microseconds() << 4 |
         tail;
}

Status Mismatch(const SqlType& type) {
  return Status(StatusCode::kInvalidArgument,
                fmt::format("a column of type {} has a value of another one", static_cast<int32_t>(type.type)));
}

bool IsWhole(const Value& value) {
  return value.kind == Kind::kInt || value.kind == Kind::kUnsigned;
}

bool IsTime(ColumnType type) {
  return type == ColumnType::kTimestamp || type == ColumnType::kDate || type == ColumnType::kDatetime;
}

Status AppendReal(const Value& value, const SqlType& type, Bytes& out, Context& context) {
  if (!value.number()) return Mismatch(type);
  ORRERY_ASSIGN_OR_RETURN(const Value real, ToReal(value, context));
  if (type.type == ColumnType::kFloat) {
    Encoder(out).Fixed32(std::bit_cast<uint32_t>(static_cast<float>(real.real)));
  } else {
    Encoder(out).Fixed64(std::bit_cast<uint64_t>(real.real));
  }
  return Status::Ok();
}

Status AppendDecimal(const Value& value, const SqlType& type, Bytes& out) {
  if (value.kind != Kind::kDecimal && !IsWhole(value)) return Mismatch(type);
  // A quotient has more digits than its type displays.
  const int shown = type.fraction > 0 ? std::min(type.fraction, Decimal::kFractionMax) : Decimal::kFractionMax;
  if (value.kind == Kind::kDecimal) {
    Decimal::AppendStruct(value.bytes, shown, out);
  } else {
    const Decimal whole = value.kind == Kind::kInt ? Decimal(value.integer, 0) : Decimal(value.whole, 0);
    Decimal::AppendStruct(whole.Encode(), shown, out);
  }
  return Status::Ok();
}

}  // namespace

std::optional<ChunkWriter> ChunkWriter::For(const tipb::DAGRequest& request, const TimeZone& zone) {
  const bool little = request.chunk_memory_layout().endian() == tipb::LittleEndian;
  if (request.encode_type() != tipb::TypeChunk || !little) return std::nullopt;
  ChunkWriter writer;
  const std::vector<SqlType> schema = SchemaOf(request);
  for (const uint32_t offset : request.output_offsets()) {
    Column column{.type = schema.at(offset), .offset = offset};
    if (!SizeOf(column.type.type)) return std::nullopt;
    // Clients move what comes as datums by themselves.
    if (column.type.type == ColumnType::kTimestamp && !zone.fixed()) return std::nullopt;
    writer.columns_.push_back(std::move(column));
  }
  return writer;
}

Status ChunkWriter::Add(const Row& row, Context& context, tipb::SelectResponse& response) {
  for (Column& column : columns_) {
    const size_t before = column.size();
    ORRERY_RETURN_IF_ERROR(AddValue(row[column.offset], column, context));
    ORRERY_RETURN_IF_ERROR(context.TakeMemory(column.size() - before));
    YieldAfterWork(WorkOfBytes(column.size() - before));
  }
  if (kRowsInChunk.ReachedBy(++rows_)) Finish(response);
  return Status::Ok();
}

Status ChunkWriter::AddValue(const Value& value, Column& column, Context& context) const {
  const size_t size = *SizeOf(column.type.type);
  if (rows_ % 8 == 0) column.present += '\0';
  if (value.null()) {
    ++column.nulls;
    column.values.append(size, '\0');
  } else {
    column.present.back() |= static_cast<char>(1 << rows_ % 8);
    ORRERY_RETURN_IF_ERROR(AppendValue(value, column, context));
  }
  if (size == 0) Encoder(column.ends).Fixed64(column.values.size());
  return Status::Ok();
}

Status ChunkWriter::AppendValue(const Value& value, Column& column, Context& context) const {
  const bool wants_time = IsTime(column.type.type) || column.type.type == ColumnType::kDuration;
  if (value.temporal() != wants_time || value.opaque() != (column.type.type == ColumnType::kJson))
    return Mismatch(column.type);
  switch (column.type.type) {
    case ColumnType::kFloat:
    case ColumnType::kDouble: return AppendReal(value, column.type, column.values, context);
    case ColumnType::kNewDecimal: return AppendDecimal(value, column.type, column.values);
    default: break;
  }
  if (HoldsBytes(column.type.type)) {
    if (value.kind != Kind::kBytes) return Mismatch(column.type);
    column.values += value.bytes;
    return Status::Ok();
  }
  if (!IsWhole(value)) return Mismatch(column.type);
  uint64_t bits = value.whole;
  if (IsTime(column.type.type)) {
    ORRERY_ASSIGN_OR_RETURN(const Value local, ToDatetime(value, context));
    bits = InMemory({.bits = local.whole}, column.type);
  }
  Encoder(column.values).Fixed64(bits);
  return Status::Ok();
}

void ChunkWriter::AppendTo(Bytes& out, Column& column) const {
  Encoder encoder(out);
  encoder.Fixed32(rows_).Fixed32(column.nulls);
  if (column.nulls > 0) encoder.Raw(column.present);
  if (*SizeOf(column.type.type) == 0) encoder.Fixed64(0).Raw(column.ends);
  encoder.Raw(column.values);
  column.nulls = 0;
  column.present.clear();
  column.ends.clear();
  column.values.clear();
}

void ChunkWriter::Finish(tipb::SelectResponse& response) {
  response.set_encode_type(tipb::TypeChunk);
  if (rows_ == 0) return;
  Bytes& out = *response.add_chunks()->mutable_rows_data();
  for (Column& column : columns_) AppendTo(out, column);
  rows_ = 0;
}

}  // namespace orrery::cop
