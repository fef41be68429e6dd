#include "workloads/sql/table.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery::sql {
namespace {

struct ColumnDefinition {
  const char* name;
  Type type;
};
constexpr ColumnDefinition kDefinitions[kColumns] = {
    {"id", Type::kInt},        {"count", Type::kInt},  {"serial", Type::kUnsigned}, {"weight", Type::kReal},
    {"price", Type::kDecimal}, {"name", Type::kText},  {"made", Type::kDatetime},   {"seen", Type::kTimestamp},
    {"span", Type::kDuration}, {"notes", Type::kJson}, {"added", Type::kInt}};

struct NumericText {
  ByteView text;
  double number;
};
constexpr NumericText kTexts[] = {{"", 0},   {"pear", 0}, {"pear ", 0},   {"12.5kg", 12.5},
                                  {" 7", 7}, {"42", 42},  {"-3e1x", -30}, {"1e-999, a name of several blocks", 0}};

constexpr int64_t kAddedDefault = 7;
constexpr int64_t kSerialsPerRow = 100;
/// A column that no query knows. It comes last, so the seed is the end of a row in either format.
constexpr uint32_t kSeedColumnId = 200;
constexpr size_t kSeedBytes = 8;

uint32_t IdOf(Column column) {
  return uint32_t{column} + 1;
}

Row DrawRow(int64_t row_id, uint64_t seed) {
  Random draw(seed);
  Row row;
  for (const ColumnDefinition& column : kDefinitions) row.push_back(DrawCell(column.type, draw));
  row[kId] = row_id;
  row[kSerial] = row_id * kSerialsPerRow + draw.Between(0, kSerialsPerRow - 1);
  if (draw.Chance(0.3)) row[kAdded] = kAddedDefault;
  return row;
}

struct StoredColumn {
  uint32_t id;
  Type type;
  Cell cell;
};

Bytes InFormat1(const std::vector<StoredColumn>& columns) {
  Bytes bytes;
  for (const StoredColumn& column : columns) {
    bytes += EncodeDatum(int64_t{column.id}, Type::kInt, false) + EncodeDatum(column.cell, column.type, false);
  }
  return bytes;
}

/// Counts, the ids of the columns with a value, those of the null columns, where each value ends, the values.
Bytes InFormat2(const std::vector<StoredColumn>& columns, bool large) {
  const auto little_endian = [](size_t number, size_t size) {
    Bytes bytes;
    Encoder(bytes).Fixed64(number);
    return bytes.substr(0, size);
  };
  const size_t id_size = large ? 4 : 1;
  Bytes ids;
  Bytes null_ids;
  Bytes ends;
  Bytes values;
  for (const StoredColumn& column : columns) {
    (IsNull(column.cell) ? null_ids : ids) += little_endian(column.id, id_size);
    if (IsNull(column.cell)) continue;
    values += EncodeStored(column.cell, column.type);
    ends += little_endian(values.size(), large ? 4 : 2);
  }
  return "\x80" + little_endian(large ? 1 : 0, 1) + little_endian(ids.size() / id_size, 2) +
         little_endian(null_ids.size() / id_size, 2) + ids + null_ids + ends + values;
}

Bytes EncodeRow(const Row& row, uint64_t seed) {
  std::vector<StoredColumn> columns;
  for (const Column column : ColumnsOf(Source::kTable)) {
    if (column == kId || (column == kAdded && row[column] == Cell(kAddedDefault))) continue;
    columns.push_back({IdOf(column), TypeOf(column), row[column]});
  }
  Bytes seed_bytes;
  Encoder(seed_bytes).Fixed64(seed);
  columns.push_back({kSeedColumnId, Type::kText, seed_bytes});
  return seed % 3 == 0 ? InFormat1(columns) : InFormat2(columns, seed % 3 == 1);
}

}  // namespace

Type TypeOf(Column column) {
  return kDefinitions[column].type;
}

const char* NameOf(Column column) {
  return kDefinitions[column].name;
}

tipb::ColumnInfo InfoOf(Column column) {
  tipb::ColumnInfo info;
  info.set_column_id(IdOf(column));
  info.set_tp(MysqlType(TypeOf(column)));
  info.set_flag(MysqlFlags(TypeOf(column)));
  info.set_pk_handle(column == kId);
  if (column == kAdded) info.set_default_val(EncodeDatum(kAddedDefault, Type::kInt, false));
  return info;
}

std::vector<Column> ColumnsOf(Source source) {
  if (source == Source::kByName) return {kName, kCount, kId};
  if (source == Source::kBySerial) return {kSerial, kId};
  return {kId, kCount, kSerial, kWeight, kPrice, kName, kMade, kSeen, kSpan, kNotes, kAdded};
}

std::vector<Row> Project(const std::vector<Row>& rows, Source source, const std::vector<Column>& columns) {
  std::vector<Row> projected;
  for (const Row& row : rows) {
    Row& part = projected.emplace_back();
    for (const Column column : columns) part.push_back(row[column]);
  }
  if (source != Source::kTable) std::ranges::sort(projected);
  return projected;
}

Cell DrawCell(Type type, Random& random) {
  if (random.Chance(0.15)) return Cell();
  // Few distinct values in half of the draws, so that equalities hold and groups have several rows.
  const int64_t spread = random.Chance(0.5) ? 2 : 100;
  const int64_t number = random.Between(-spread, spread);
  switch (type) {
    case Type::kInt: return number;
    case Type::kUnsigned: return random.Between(0, spread * kSerialsPerRow);
    case Type::kReal: return static_cast<double>(number) / 4;  // Sums of these are exact in any order.
    case Type::kDecimal: return number * 75 * kDecimalCent;
    case Type::kText: return Bytes(kTexts[random.Below(std::size(kTexts))].text);
    case Type::kDatetime:
    case Type::kTimestamp: return 15 * kSecondsPerDay + number * 3601;
    case Type::kDuration: return number * 1801;
    case Type::kJson: return Bytes(JsonValues()[random.Below(JsonValues().size())]);
  }
  ORRERY_UNREACHABLE("a cell of no type");
}

double NumberInText(const Bytes& text) {
  const auto* found = std::ranges::find(kTexts, text, &NumericText::text);
  ORRERY_ASSERT(found != std::end(kTexts));
  return found->number;
}

Bytes Table::PrefixOf(Source source) const {
  const Bytes table = "t" + OrderedNumber(id_);
  return source == Source::kTable ? table + "_r" : table + "_i" + OrderedNumber(static_cast<int64_t>(source));
}

Bytes Table::RowKey(int64_t row_id) const {
  return PrefixOf(Source::kTable) + OrderedNumber(row_id);
}

Computation::Range Table::RangeOf(Source source) const {
  return {.begin = PrefixOf(source), .end = PrefixOf(source) + '\xff'};
}

std::map<Bytes, Bytes> Table::Pairs(int64_t row_id, uint64_t seed) const {
  const Row row = DrawRow(row_id, seed);
  const auto datum = [&row](Column column) { return EncodeDatum(row[column], TypeOf(column), true); };
  Bytes handle;
  Encoder(handle).BigEndian64(static_cast<uint64_t>(row_id));
  return {{RowKey(row_id), EncodeRow(row, seed)},
          {PrefixOf(Source::kByName) + datum(kName) + datum(kCount) + datum(kId), "0"},
          {PrefixOf(Source::kBySerial) + datum(kSerial), handle}};
}

std::optional<uint64_t> Table::SeedOf(int64_t row_id, ByteView value) const {
  if (value.size() < kSeedBytes) return std::nullopt;
  const uint64_t seed = Decoder(value.substr(value.size() - kSeedBytes)).Fixed64();
  return EncodeRow(DrawRow(row_id, seed), seed) == value ? std::optional(seed) : std::nullopt;
}

std::optional<Row> Table::Parse(const KeyValue& pair) const {
  if (pair.key.size() != RowKey(0).size()) return std::nullopt;
  const uint64_t ordered = Decoder(ByteView(pair.key).substr(pair.key.size() - sizeof(uint64_t))).BigEndian64();
  const int64_t row_id = static_cast<uint32_t>(ordered);
  const std::optional<uint64_t> seed = pair.key == RowKey(row_id) ? SeedOf(row_id, pair.value) : std::nullopt;
  return seed ? std::optional(DrawRow(row_id, *seed)) : std::nullopt;
}

}  // namespace orrery::sql
