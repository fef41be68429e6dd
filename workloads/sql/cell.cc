#include "workloads/sql/cell.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdlib>
#include <optional>

#include "api/keys/keys.h"
#include "runtime/base/assert.h"

namespace orrery::sql {
namespace {

using namespace std::string_view_literals;

enum DatumFlag : uint8_t {
  kNullFlag,
  kOrderedBytesFlag,
  kCompactBytesFlag,
  kIntFlag,
  kUnsignedFlag,
  kRealFlag,
  kDecimalFlag,
  kDurationFlag,
  kVarintFlag,
  kUnsignedVarintFlag,
  kJsonFlag,
};

constexpr uint64_t kTopBit = uint64_t{1} << 63;
constexpr int64_t kNanosPerSecond = 1'000'000'000;
constexpr int kMonthShift = 46;
constexpr uint64_t kPackedMonth = 2024 * 13 + 1;
constexpr uint64_t kChunkMonth = 2024 * 16 + 1;
constexpr int kWordDigits = 9;
constexpr int kChunkWords = 9;

Status Malformed(std::string_view what) {
  return Status(StatusCode::kCorruption, fmt::format("a store returned a malformed {}", what));
}

/// Varints of signed numbers alternate between the signs: 0, -1, 1, -2.
uint64_t Alternate(int64_t number) {
  return (static_cast<uint64_t>(number) << 1) ^ static_cast<uint64_t>(number >> 63);
}

int64_t Straighten(uint64_t alternating) {
  return static_cast<int64_t>(alternating >> 1) ^ -static_cast<int64_t>(alternating & 1);
}

bool IsTime(Type type) {
  return type == Type::kDatetime || type == Type::kTimestamp;
}

uint64_t PackTime(int64_t seconds) {
  const auto s = static_cast<uint64_t>(seconds);
  return kPackedMonth << kMonthShift | (1 + s / kSecondsPerDay) << 41 | s / 3600 % 24 << 36 | s / 60 % 60 << 30 |
         s % 60 << 24;
}

Result<Cell> UnpackTime(uint64_t bits, uint64_t month, int64_t zone_offset) {
  if (bits >> kMonthShift != month) return Malformed("time");
  const auto field = [bits](int shift, uint64_t mask) { return static_cast<int64_t>(bits >> shift & mask); };
  return Cell((field(41, 31) - 1) * kSecondsPerDay + field(36, 31) * 3600 + field(30, 63) * 60 + field(24, 63) -
              zone_offset);
}

/// The number that stands for a cell which is no decimal, double or string.
int64_t NumberOf(const Cell& cell, Type type) {
  const int64_t number = std::get<int64_t>(cell);
  if (IsTime(type)) return static_cast<int64_t>(PackTime(number));
  return type == Type::kDuration ? number * kNanosPerSecond : number;
}

Result<Cell> CellOf(int64_t number, Type type) {
  if (IsTime(type)) return UnpackTime(static_cast<uint64_t>(number), kPackedMonth, 0);
  if (type == Type::kDuration && number % kNanosPerSecond == 0) return Cell(number / kNanosPerSecond);
  return type == Type::kInt || type == Type::kUnsigned ? Result<Cell>(Cell(number)) : Malformed("integer");
}

/// DECIMAL(6, 2). A negative number has all bits inverted, and the first bit of any is inverted again.
Bytes EncodeDecimal(int64_t units) {
  const int64_t cents = std::abs(units) / kDecimalCent;
  ORRERY_ASSERT(units % kDecimalCent == 0 && cents < 1'000'000);
  const int64_t bits = (cents / 100 << 8 | cents % 100) ^ (units < 0 ? 0x7fffff : 0x800000);
  return {6, 2, static_cast<char>(bits >> 16), static_cast<char>(bits >> 8), static_cast<char>(bits)};
}

/// `words` have nine digits each, and the first `whole_words` stand before the point.
Result<Cell> DecimalOfWords(std::span<const int64_t> words, size_t whole_words, bool negative) {
  int64_t units = 0;
  for (size_t i = 0; i < words.size(); ++i) {
    if (i + 1 == whole_words) {
      units += words[i] * kDecimalOne;
    } else if (i == whole_words) {
      units += words[i];
    } else if (words[i] != 0) {
      return Malformed("decimal, with more digits than its operands allow");
    }
  }
  return Cell(negative ? -units : units);
}

Result<Cell> TakeDecimalDatum(Decoder& decoder) {
  const int precision = decoder.Fixed8();
  const int fraction = decoder.Fixed8();
  if (fraction > precision) return Malformed("decimal");
  std::vector<int64_t> words;
  std::optional<bool> negative;
  const auto take = [&](int digits) {
    int64_t word = 0;
    for (int i = 0; i < std::min(4, (digits + 1) / 2); ++i) {
      int byte = decoder.Fixed8();
      if (!negative) negative = ((byte ^= 0x80) & 0x80) != 0;
      word = word << 8 | (*negative ? byte ^ 0xff : byte);
    }
    words.push_back(word);
  };
  for (int left = precision - fraction; left > 0; left -= (left - 1) % kWordDigits + 1) {
    take((left - 1) % kWordDigits + 1);
  }
  const size_t whole_words = words.size();
  for (int left = fraction; left > 0; left -= kWordDigits) {
    take(std::min(left, kWordDigits));
    for (int digits = left; digits < kWordDigits; ++digits) words.back() *= 10;
  }
  return DecimalOfWords(words, whole_words, negative.value_or(false));
}

Result<Cell> TakeChunkDecimal(Decoder& decoder) {
  const size_t whole_digits = decoder.Fixed8();
  decoder.Raw(2);  // The digits behind the point, and how many of them are displayed.
  const bool negative = decoder.Fixed8() != 0;
  std::array<int64_t, kChunkWords> words{};
  for (int64_t& word : words) word = decoder.Fixed32();
  return DecimalOfWords(words, (whole_digits + kWordDigits - 1) / kWordDigits, negative);
}

Result<Cell> TakeJson(ByteView& in) {
  for (const ByteView json : JsonValues()) {
    if (!in.starts_with(json)) continue;
    in.remove_prefix(json.size());
    return Cell(Bytes(json));
  }
  return Malformed("JSON value");
}

Result<Cell> TakeScalarDatum(Decoder& decoder, uint8_t flag, Type type) {
  switch (flag) {
    case kNullFlag: return Cell();
    case kIntFlag:
    case kDurationFlag: return CellOf(static_cast<int64_t>(decoder.BigEndian64() ^ kTopBit), type);
    case kUnsignedFlag: return CellOf(static_cast<int64_t>(decoder.BigEndian64()), type);
    case kVarintFlag: return CellOf(Straighten(decoder.Varint()), type);
    case kUnsignedVarintFlag: return CellOf(static_cast<int64_t>(decoder.Varint()), type);
    case kCompactBytesFlag: return Cell(Bytes(decoder.Raw(decoder.Varint() / 2)));
    case kDecimalFlag: return type == Type::kDecimal ? TakeDecimalDatum(decoder) : Malformed("datum");
    case kRealFlag: {
      const uint64_t bits = decoder.BigEndian64();
      return Cell(std::bit_cast<double>((bits & kTopBit) != 0 ? bits ^ kTopBit : ~bits));
    }
    default: return Malformed("datum");
  }
}

Result<Cell> TakeDatum(ByteView& in, Type type) {
  if (in.empty()) return Malformed("row");
  const auto flag = static_cast<uint8_t>(in.front());
  in.remove_prefix(1);
  if (flag == kJsonFlag) return TakeJson(in);
  if (flag == kOrderedBytesFlag) {
    ORRERY_ASSIGN_OR_RETURN(Bytes text, TakeMemcomparable(&in));
    return Cell(std::move(text));
  }
  Decoder decoder(in);
  ORRERY_ASSIGN_OR_RETURN(Cell cell, TakeScalarDatum(decoder, flag, type));
  const bool fits = IsNull(cell) || (std::holds_alternative<double>(cell) == (type == Type::kReal) &&
                                     std::holds_alternative<Bytes>(cell) == (type == Type::kText));
  if (!decoder.ok() || !fits) return Malformed("datum");
  in.remove_prefix(in.size() - decoder.remaining());
  return cell;
}

Result<Cell> TakeFixedSizeValue(Decoder& decoder, Type type, int64_t zone_offset) {
  if (type == Type::kDecimal) return TakeChunkDecimal(decoder);
  const uint64_t bits = decoder.Fixed64();
  if (type == Type::kReal) return Cell(std::bit_cast<double>(bits));
  if (IsTime(type)) return UnpackTime(bits, kChunkMonth, type == Type::kTimestamp ? zone_offset : 0);
  return CellOf(static_cast<int64_t>(bits), type);
}

/// Counts of rows and of nulls, a bit for each row if there are nulls, offsets if sizes vary, then the values.
Result<std::vector<Cell>> TakeChunkColumn(Decoder& decoder, Type type, int64_t zone_offset) {
  const size_t count = decoder.Fixed32();
  const ByteView present = decoder.Fixed32() > 0 ? decoder.Raw((count + 7) / 8) : ByteView();
  if (!decoder.ok() || count > decoder.remaining()) return Malformed("chunk");
  std::vector<uint64_t> offsets(type == Type::kText || type == Type::kJson ? count + 1 : 0);
  for (uint64_t& offset : offsets) offset = decoder.Fixed64();
  std::vector<Cell> cells(count);
  for (size_t i = 0; i < count; ++i) {
    Result<Cell> cell = offsets.empty() ? TakeFixedSizeValue(decoder, type, zone_offset)
                                        : Cell(Bytes(decoder.Raw(offsets[i + 1] - offsets[i])));
    if (!present.empty() && (present[i / 8] >> i % 8 & 1) == 0) continue;
    ORRERY_ASSIGN_OR_RETURN(cells[i], std::move(cell));
  }
  return cells;
}

Status AppendChunk(ByteView chunk, std::span<const Type> types, int64_t zone_offset, std::vector<Row>& rows) {
  Decoder decoder(chunk);
  const size_t first = rows.size();
  for (size_t column = 0; column < types.size(); ++column) {
    ORRERY_ASSIGN_OR_RETURN(std::vector<Cell> cells, TakeChunkColumn(decoder, types[column], zone_offset));
    if (column == 0) rows.resize(first + cells.size());
    if (rows.size() != first + cells.size()) return Malformed("chunk, whose columns differ in length");
    for (size_t i = 0; i < cells.size(); ++i) rows[first + i].push_back(std::move(cells[i]));
  }
  return decoder.Finish("a chunk");
}

Status AppendDatumRows(ByteView in, std::span<const Type> types, std::vector<Row>& rows) {
  while (!in.empty()) {
    Row& row = rows.emplace_back(types.size());
    for (size_t i = 0; i < types.size(); ++i) {
      ORRERY_ASSIGN_OR_RETURN(row[i], TakeDatum(in, types[i]));
    }
  }
  return Status::Ok();
}

}  // namespace

std::span<const ByteView> JsonValues() {
  // true, 5, "ok", []
  static constexpr ByteView kValues[] = {"\x04\x01"sv, "\x09\x05\0\0\0\0\0\0\0"sv, "\x0c\x02ok"sv,
                                         "\x03\0\0\0\0\x08\0\0\0"sv};
  return kValues;
}

int32_t MysqlType(Type type) {
  constexpr int32_t kNumbers[] = {8, 8, 5, 246, 15, 12, 7, 11, 245};
  return kNumbers[static_cast<size_t>(type)];
}

int32_t MysqlFlags(Type type) {
  return type == Type::kUnsigned ? 32 : 0;
}

Bytes OrderedNumber(int64_t number) {
  Bytes bytes;
  Encoder(bytes).BigEndian64(static_cast<uint64_t>(number) ^ kTopBit);
  return bytes;
}

Bytes EncodeConstant(const Cell& cell, Type type) {
  if (type == Type::kText || type == Type::kJson) return std::get<Bytes>(cell);
  if (type == Type::kDecimal) return EncodeDecimal(std::get<int64_t>(cell));
  if (type == Type::kInt || type == Type::kDuration) return OrderedNumber(NumberOf(cell, type));
  uint64_t bits = 0;
  if (type == Type::kReal) {
    bits = std::bit_cast<uint64_t>(std::get<double>(cell));
    bits = (bits & kTopBit) != 0 ? ~bits : bits | kTopBit;
  } else {
    bits = static_cast<uint64_t>(NumberOf(cell, type));
  }
  Bytes bytes;
  Encoder(bytes).BigEndian64(bits);
  return bytes;
}

Bytes EncodeStored(const Cell& cell, Type type) {
  if (type == Type::kDecimal || !std::holds_alternative<int64_t>(cell)) return EncodeConstant(cell, type);
  const int64_t number = NumberOf(cell, type);
  Bytes bytes;
  Encoder(bytes).Fixed64(static_cast<uint64_t>(number));
  return bytes.substr(0, std::abs(number) <= INT8_MAX ? 1 : std::abs(number) <= INT32_MAX ? 4 : 8);
}

Bytes EncodeDatum(const Cell& cell, Type type, bool ordered) {
  constexpr DatumFlag kFlags[] = {kIntFlag,      kUnsignedFlag, kRealFlag,     kDecimalFlag, kOrderedBytesFlag,
                                  kUnsignedFlag, kUnsignedFlag, kDurationFlag, kJsonFlag};
  const DatumFlag flag = IsNull(cell) ? kNullFlag : kFlags[static_cast<size_t>(type)];
  Bytes bytes;
  Encoder encoder(bytes);
  if (flag == kNullFlag) {
    encoder.Fixed8(flag);
  } else if (flag == kOrderedBytesFlag && ordered) {
    encoder.Fixed8(flag);
    AppendMemcomparable(std::get<Bytes>(cell), bytes);
  } else if (flag == kOrderedBytesFlag) {
    encoder.Fixed8(kCompactBytesFlag).Varint(2 * std::get<Bytes>(cell).size()).Raw(std::get<Bytes>(cell));
  } else if (flag == kIntFlag && !ordered) {
    encoder.Fixed8(kVarintFlag).Varint(Alternate(NumberOf(cell, type)));
  } else if (flag == kUnsignedFlag && !ordered) {
    encoder.Fixed8(kUnsignedVarintFlag).Varint(static_cast<uint64_t>(NumberOf(cell, type)));
  } else {
    encoder.Fixed8(flag).Raw(EncodeConstant(cell, type));
  }
  return bytes;
}

Result<Cell> DecodeDatum(ByteView bytes, Type type) {
  ORRERY_ASSIGN_OR_RETURN(Cell cell, TakeDatum(bytes, type));
  if (!bytes.empty()) return Malformed("datum");
  return cell;
}

Result<std::vector<Row>> DecodeRows(const tipb::SelectResponse& response, std::span<const Type> types,
                                    int64_t zone_offset) {
  std::vector<Row> rows;
  for (const tipb::Chunk& chunk : response.chunks()) {
    ORRERY_RETURN_IF_ERROR(response.encode_type() == tipb::TypeChunk
                               ? AppendChunk(chunk.rows_data(), types, zone_offset, rows)
                               : AppendDatumRows(chunk.rows_data(), types, rows));
  }
  return rows;
}

std::string Describe(const Row& row) {
  std::string text;
  for (const Cell& cell : row) {
    if (!text.empty()) text += ", ";
    if (IsNull(cell)) text += "NULL";
    if (const auto* number = std::get_if<int64_t>(&cell)) text += std::to_string(*number);
    if (const auto* real = std::get_if<double>(&cell)) text += fmt::format("{}", *real);
    if (const auto* bytes = std::get_if<Bytes>(&cell)) text += "'" + Printable(*bytes) + "'";
  }
  return "(" + text + ")";
}

}  // namespace orrery::sql
