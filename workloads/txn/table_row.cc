#include "workloads/txn/table_row.h"

namespace orrery {
namespace {

constexpr uint64_t kSign = uint64_t{1} << 63;
constexpr uint8_t kNull = 0;
constexpr uint8_t kVarint = 8;
constexpr uint8_t kNewer = 0x80;
constexpr size_t kKeyBytes = 19;

/// Counts, the columns with a value, those without, where each value ends, the values: the amount in eight bytes, the
/// group in one.
Bytes Newer(const TableRow& row) {
  Bytes bytes;
  Encoder encoder(bytes);
  const uint8_t values = row.amount ? 2 : 1;
  encoder.Fixed8(kNewer).Fixed8(0).Fixed8(values).Fixed8(0).Fixed8(2 - values).Fixed8(0);
  encoder.Fixed8(row.amount ? kAmountColumn : kGroupColumn).Fixed8(row.amount ? kGroupColumn : kAmountColumn);
  if (row.amount) encoder.Fixed8(8).Fixed8(0).Fixed8(9).Fixed8(0).Fixed64(static_cast<uint64_t>(*row.amount));
  if (!row.amount) encoder.Fixed8(1).Fixed8(0);
  encoder.Fixed8(static_cast<uint8_t>(row.group));
  return bytes;
}

}  // namespace

uint64_t Alternate(int64_t number) {
  return (static_cast<uint64_t>(number) << 1) ^ static_cast<uint64_t>(number >> 63);
}
int64_t Straighten(uint64_t alternating) {
  return static_cast<int64_t>(alternating >> 1) ^ -static_cast<int64_t>(alternating & 1);
}

Bytes OrderedNumber(int64_t number) {
  Bytes bytes;
  Encoder(bytes).BigEndian64(static_cast<uint64_t>(number) ^ kSign);
  return bytes;
}

Bytes TableRowKey(int64_t table, int64_t number) {
  return "t" + OrderedNumber(table) + "_r" + OrderedNumber(number);
}

Bytes MakeTableRow(const TableRow& row, bool newer) {
  if (newer) return Newer(row);
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Fixed8(kVarint).Varint(Alternate(kAmountColumn));
  if (row.amount) {
    encoder.Fixed8(kVarint).Varint(Alternate(*row.amount));
  } else {
    encoder.Fixed8(kNull);
  }
  encoder.Fixed8(kVarint).Varint(Alternate(kGroupColumn)).Fixed8(kVarint).Varint(Alternate(row.group));
  return bytes;
}

std::optional<TableRow> ParseTableRow(ByteView key, ByteView value) {
  if (key.size() != kKeyBytes || value.empty()) return std::nullopt;
  TableRow row{.number = static_cast<int64_t>(Decoder(key.substr(11)).BigEndian64() ^ kSign)};
  Decoder decoder(value);
  if (decoder.Fixed8() == kNewer) {
    decoder.Fixed8();
    const bool has_amount = decoder.Fixed8() == 2;
    decoder.Raw(has_amount ? 9 : 7);
    if (has_amount) row.amount = static_cast<int64_t>(decoder.Fixed64());
    row.group = decoder.Fixed8();
  } else {
    decoder.Varint();
    if (decoder.Fixed8() == kVarint) row.amount = Straighten(decoder.Varint());
    decoder.Fixed8();
    decoder.Varint();
    decoder.Fixed8();
    row.group = Straighten(decoder.Varint());
  }
  return decoder.ok() && decoder.AtEnd() ? std::optional(row) : std::nullopt;
}

}  // namespace orrery
