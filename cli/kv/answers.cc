#include "cli/kv/answers.h"

#include <fmt/core.h>

#include <string>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"

namespace orrery::cli {
namespace {

/// A value under its name, null if there is none.
void SetValue(nlohmann::json& object, const std::string& name, const std::optional<Bytes>& value) {
  if (value) {
    SetBytes(object, name, *value);
  } else {
    object[name] = nullptr;
  }
}

}  // namespace

nlohmann::json ValueJson(ByteView key, const std::optional<Bytes>& value) {
  nlohmann::json line = {{"found", value.has_value()}};
  SetBytes(line, "key", key);
  SetValue(line, "value", value);
  return line;
}

nlohmann::json TtlJson(ByteView key, const TimeToLive& ttl) {
  nlohmann::json line = {{"found", ttl.found}};
  SetBytes(line, "key", key);
  line["ttl"] = ttl.found && ttl.seconds != 0 ? nlohmann::json(ttl.seconds) : nlohmann::json();
  return line;
}

nlohmann::json SwapJson(const KvClient::SwapOutcome& outcome) {
  nlohmann::json line = {{"swapped", outcome.swapped}};
  SetValue(line, "current", outcome.current);
  return line;
}

nlohmann::json PairJson(const KeyValue& pair, bool with_value) {
  nlohmann::json line;
  SetBytes(line, "key", pair.key);
  if (with_value) SetBytes(line, "value", pair.value);
  return line;
}

void PrintAnswer(const Session& session, const nlohmann::json& json, std::string_view text) {
  Print("{}\n", session.json ? DumpJson(json) : std::string(text));
}

void PrintChecksum(const Session& session, const RangeChecksum& sum) {
  const std::string digits = fmt::format("{:016x}", sum.checksum);
  PrintAnswer(session, {{"checksum", digits}, {"pairs", sum.pairs}, {"bytes", sum.bytes}},
              fmt::format("{}  {} pairs, {} bytes", digits, sum.pairs, sum.bytes));
}

void PrintShellValue(const Session& session, ByteView key, const std::optional<Bytes>& value) {
  Print("{}\n", session.json ? ValueJson(key, value).dump() : value.value_or("(absent)"));
}

void PrintShellPair(const Session& session, const KeyValue& pair) {
  Print("{}\n", session.json ? PairJson(pair).dump() : Printable(pair.key, SIZE_MAX) + "\t" + Printable(pair.value));
}

}  // namespace orrery::cli
