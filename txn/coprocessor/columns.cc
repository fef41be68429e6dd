#include "txn/coprocessor/columns.h"

#include <cmath>
#include <cstring>

#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/decimal.h"

namespace orrery::cop {
namespace {

constexpr int64_t kHiddenHandle = -1;
constexpr uint8_t kNewFormat = 0x80;
constexpr uint8_t kLarge = 1;

Status Malformed() {
  return Status(StatusCode::kCorruption, "malformed row");
}

uint64_t LittleEndian(ByteView bytes) {
  uint64_t number = 0;
  for (size_t i = bytes.size(); i > 0; --i) number = number << 8 | static_cast<uint8_t>(bytes[i - 1]);
  return number;
}

/// Of 1, 2, 4 or 8 bytes.
int64_t SignedOf(ByteView bytes) {
  const auto shift = 64 - 8 * bytes.size();
  return static_cast<int64_t>(LittleEndian(bytes) << shift) >> shift;
}

/// The parts of a row in format 2: counts, numbers of the columns that have a value, then of those that are null, both
/// in order, where each value ends, and the values.
class Layout {
 public:
  bool Parse(ByteView stored) {
    if (stored.size() < 6) return false;
    const bool large = (static_cast<uint8_t>(stored[1]) & kLarge) != 0;
    id_bytes_ = large ? 4 : 1;
    end_bytes_ = large ? 4 : 2;
    values_count_ = LittleEndian(stored.substr(2, 2));
    nulls_count_ = LittleEndian(stored.substr(4, 2));
    const size_t ids_size = (values_count_ + nulls_count_) * id_bytes_;
    const size_t head = 6 + ids_size + values_count_ * end_bytes_;
    if (stored.size() < head) return false;
    ids_ = stored.substr(6, ids_size);
    ends_ = stored.substr(6 + ids_size, values_count_ * end_bytes_);
    values_ = stored.substr(head);
    return true;
  }

  /// Where a column stands among those from `first` up to `last`; `last`: nowhere.
  size_t Find(uint64_t id, size_t first, size_t last) const {
    const size_t none = last;
    if (id_bytes_ == 1) {
      const void* there =
          id > UINT8_MAX ? nullptr : std::memchr(ids_.data() + first, static_cast<int>(id), last - first);
      return there == nullptr ? none : static_cast<size_t>(static_cast<const char*>(there) - ids_.data());
    }
    while (first < last) {
      const size_t middle = (first + last) / 2;
      const uint64_t there = LittleEndian(ids_.substr(middle * id_bytes_, id_bytes_));
      if (there == id) return middle;
      there < id ? first = middle + 1 : last = middle;
    }
    return none;
  }
  size_t values_count() const { return values_count_; }
  size_t count() const { return values_count_ + nulls_count_; }

  /// nullopt: its end makes no sense.
  std::optional<ByteView> ValueAt(size_t place) const {
    const uint64_t begin = place == 0 ? 0 : End(place - 1);
    const uint64_t end = End(place);
    if (begin > end || end > values_.size()) return std::nullopt;
    return values_.substr(begin, end - begin);
  }

 private:
  uint64_t End(size_t place) const { return LittleEndian(ends_.substr(place * end_bytes_, end_bytes_)); }

  size_t id_bytes_ = 1;
  size_t end_bytes_ = 2;
  size_t values_count_ = 0;
  size_t nulls_count_ = 0;
  ByteView ids_;
  ByteView ends_;
  ByteView values_;
};

Result<Value> StoredValue(const Column& column, ByteView bytes) {
  const bool fits = bytes.size() == 1 || bytes.size() == 2 || bytes.size() == 4 || bytes.size() == 8;
  switch (column.type) {
    case ColumnType::kTiny:
    case ColumnType::kShort:
    case ColumnType::kLong:
    case ColumnType::kLongLong:
    case ColumnType::kInt24:
    case ColumnType::kYear:
      if (!fits) return Malformed();
      return column.is_unsigned ? Value::Unsigned(LittleEndian(bytes)) : Value::Int(SignedOf(bytes));
    case ColumnType::kDuration: return fits ? Result<Value>(Value::Int(SignedOf(bytes))) : Malformed();
    case ColumnType::kTimestamp:
    case ColumnType::kDate:
    case ColumnType::kDatetime:
    case ColumnType::kBit:
    case ColumnType::kEnum:
    case ColumnType::kSet: return fits ? Result<Value>(Value::Unsigned(LittleEndian(bytes))) : Malformed();
    case ColumnType::kFloat:
    case ColumnType::kDouble:
      return bytes.size() == sizeof(double) ? Result<Value>(Value::Real(OrderedReal(bytes))) : Malformed();
    case ColumnType::kNewDecimal:
      return Decimal::StoredSize(bytes) == bytes.size() && !bytes.empty() ? Result<Value>(Value::OfDecimal(bytes))
                                                                          : Malformed();
    default: return Value::Of(bytes);
  }
}

Value::Subtype SubtypeOf(ColumnType type) {
  switch (type) {
    case ColumnType::kDate: return Value::Subtype::kDate;
    case ColumnType::kDatetime: return Value::Subtype::kDatetime;
    case ColumnType::kTimestamp: return Value::Subtype::kTimestamp;
    case ColumnType::kDuration: return Value::Subtype::kDuration;
    case ColumnType::kEnum: return Value::Subtype::kEnum;
    case ColumnType::kSet: return Value::Subtype::kSet;
    case ColumnType::kBit: return Value::Subtype::kBit;
    case ColumnType::kChar: return Value::Subtype::kChar;
    case ColumnType::kJson: return Value::Subtype::kJson;
    case ColumnType::kGeometry: return Value::Subtype::kGeometry;
    default: return Value::Subtype::kPlain;
  }
}

}  // namespace

bool IsString(ColumnType type) {
  return type == ColumnType::kVarchar || (type >= ColumnType::kTinyBlob && type <= ColumnType::kChar);
}

Status Column::Annotate(Value& value) const {
  if (value.kind == Value::Kind::kReal && !std::isfinite(value.real)) return Malformed();
  value.collation = collation;
  const Value::Subtype subtype = SubtypeOf(type);
  if (value.null() || subtype == Value::Subtype::kPlain) return Status::Ok();
  const bool holds_bytes = type == ColumnType::kChar || type == ColumnType::kJson || type == ColumnType::kGeometry;
  if (holds_bytes ? value.kind != Value::Kind::kBytes
                  : value.kind != Value::Kind::kInt && value.kind != Value::Kind::kUnsigned) {
    return Status(StatusCode::kCorruption, "column " + std::to_string(id) + " of type " +
                                               std::to_string(static_cast<int32_t>(type)) + " holds a " +
                                               TypeName(value));
  }
  value.subtype = subtype;
  return Status::Ok();
}

Column Column::Of(const tipb::ColumnInfo& info) {
  Column column{.id = info.column_id(),
                .type = static_cast<ColumnType>(info.tp()),
                .collation = info.collation(),
                .is_unsigned = (static_cast<uint32_t>(info.flag()) & kUnsignedFlag) != 0,
                .is_handle = info.pk_handle() || info.column_id() == kHiddenHandle,
                .missing = std::nullopt};
  if (!info.default_val().empty()) column.missing = info.default_val();
  return column;
}

RowReader::RowReader(std::vector<Column> columns)
    : columns_(std::move(columns)), unpacked_(columns_.size()), found_(columns_.size()) {}

Status RowReader::Read(int64_t handle, ByteView stored, Row& row) {
  row.assign(columns_.size(), Value());
  found_.assign(columns_.size(), false);
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (!columns_[i].is_used) found_[i] = true;
    if (!columns_[i].is_handle) continue;
    row[i] = columns_[i].is_unsigned ? Value::Unsigned(static_cast<uint64_t>(handle)) : Value::Int(handle);
    found_[i] = true;
  }
  const bool is_new = !stored.empty() && static_cast<uint8_t>(stored.front()) == kNewFormat;
  ORRERY_RETURN_IF_ERROR(is_new ? ReadNew(stored, row) : ReadOld(stored, row));
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (!found_[i]) ORRERY_RETURN_IF_ERROR(FillMissing(i, row));
    if (!row[i].null()) ORRERY_RETURN_IF_ERROR(columns_[i].Annotate(row[i]));
  }
  return Status::Ok();
}

Status RowReader::ReadNew(ByteView stored, Row& row) {
  Layout layout;
  if (!layout.Parse(stored)) return Malformed();
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (found_[i]) continue;
    const auto id = static_cast<uint64_t>(columns_[i].id);
    const size_t place = layout.Find(id, 0, layout.values_count());
    if (place < layout.values_count()) {
      const std::optional<ByteView> bytes = layout.ValueAt(place);
      if (!bytes) return Malformed();
      ORRERY_ASSIGN_OR_RETURN(row[i], StoredValue(columns_[i], *bytes));
      found_[i] = true;
    } else {
      found_[i] = layout.Find(id, layout.values_count(), layout.count()) < layout.count();
    }
  }
  return Status::Ok();
}

/// A column's number, its value, and so on; a row without columns is one null.
Status RowReader::ReadOld(ByteView stored, Row& row) {
  if (stored == ByteView("\0", 1)) return Status::Ok();
  Bytes number_bytes;
  while (!stored.empty()) {
    ORRERY_ASSIGN_OR_RETURN(const Value id, TakeDatum(&stored, number_bytes));
    if (id.kind != Value::Kind::kInt) return Malformed();
    size_t i = 0;
    while (i < columns_.size() && (columns_[i].id != id.integer || found_[i])) ++i;
    Bytes unwanted;
    ORRERY_ASSIGN_OR_RETURN(const Value value, TakeDatum(&stored, i < columns_.size() ? unpacked_[i] : unwanted));
    for (; i < columns_.size(); ++i) {  // A scan may name a column more than once.
      if (columns_[i].id != id.integer || found_[i]) continue;
      row[i] = value;
      found_[i] = true;
    }
    YieldAfterWork(1 + columns_.size() / 256);
  }
  return Status::Ok();
}

Status RowReader::FillMissing(size_t column, Row& row) {
  if (!columns_[column].missing) return Status::Ok();
  ByteView datum = *columns_[column].missing;
  ORRERY_ASSIGN_OR_RETURN(row[column], TakeDatum(&datum, unpacked_[column]));
  return Status::Ok();
}

}  // namespace orrery::cop
