#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>

#include "cli/common/session.h"

/// The results of `orrery kv` in JSON, which are the same for its commands and its shell. Nothing here suspends.
namespace orrery::cli {

nlohmann::json ValueJson(ByteView key, const std::optional<Bytes>& value);
nlohmann::json TtlJson(ByteView key, const TimeToLive& ttl);
nlohmann::json SwapJson(const KvClient::SwapOutcome& outcome);
nlohmann::json PairJson(const KeyValue& pair, bool with_value = true);

/// Prints one line: `json` with -o json, and otherwise `text`.
void PrintAnswer(const Session& session, const nlohmann::json& json, std::string_view text);
void PrintChecksum(const Session& session, const RangeChecksum& sum);
/// As the shell shows them.
void PrintShellValue(const Session& session, ByteView key, const std::optional<Bytes>& value);
void PrintShellPair(const Session& session, const KeyValue& pair);

}  // namespace orrery::cli
