#include "faults/trace/key_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "api/keys/key_text.h"
#include "api/keys/keys.h"
#include "runtime/base/quote.h"
#include "workloads/values.h"

namespace orrery::faults {
namespace {

constexpr size_t kBorderBytesShownMax = 40;
constexpr size_t kValueBytesShownMax = 48;
constexpr size_t kListEndShownMax = 6;

}  // namespace

std::string TracedKey(ByteView row_key) {
  const Result<RowKeyParts> parts = ParseRowKey(row_key);
  if (!parts.ok()) return "row " + QuotedText(row_key);
  const std::string keyspace = parts->keyspace == Keyspace() ? "" : fmt::format(" keyspace_id={}", parts->keyspace.id);
  return "key " + QuotedText(parts->user_key) + keyspace;
}

std::string TracedBorder(ByteView border, std::string_view unbounded) {
  if (border.empty()) return std::string(unbounded);
  if (IsModeBorder(border)) return "txn:";
  const Result<RowKeyParts> parts = ParseRowKey(border);
  if (!parts.ok()) return Printable(border, kBorderBytesShownMax);
  const std::string keyspace = parts->keyspace == Keyspace() ? "" : fmt::format("@{}", parts->keyspace.id);
  // No correct border lies among the versions of a key.
  const std::string rest = parts->rest.empty() ? "" : "+version:" + Printable(parts->rest, kBorderBytesShownMax);
  return fmt::format("{}{}:{}{}", parts->mode == KeyMode::kRaw ? "raw" : "txn", keyspace,
                     Printable(parts->user_key, kBorderBytesShownMax), rest);
}

std::string TracedValue(ByteView value) {
  const std::optional<uint64_t> number = ParseValue(value);
  if (number && MakeValue(*number, static_cast<uint32_t>(value.size())) == value) return std::to_string(*number);
  const std::optional<std::vector<uint64_t>> list = ParseList(value);
  if (!list) return QuotedText(value, kValueBytesShownMax);
  const auto shown = static_cast<ptrdiff_t>(std::min(list->size(), kListEndShownMax));
  return fmt::format("({}{})", list->size() > kListEndShownMax ? "...," : "",
                     fmt::join(list->end() - shown, list->end(), ","));
}

}  // namespace orrery::faults
