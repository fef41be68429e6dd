#include "faults/shrink/story_names.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "api/keys.h"

namespace orrery::faults {
namespace {

constexpr size_t kBorderBytesShownMax = 24;

/// `hex` itself if it is no row key.
std::string BorderText(std::string_view hex, std::string_view unbounded) {
  if (hex.empty()) return std::string(unbounded);
  Bytes row;
  for (std::string_view rest = hex; !rest.empty(); rest.remove_prefix(2)) {
    unsigned char byte = 0;
    if (rest.size() < 2 || std::from_chars(rest.data(), rest.data() + 2, byte, 16).ptr != rest.data() + 2) {
      return std::string(hex);
    }
    row.push_back(static_cast<char>(byte));
  }
  if (row == Memcomparable(Bytes(1, static_cast<char>(KeyMode::kTransactional)))) return "txn:";
  const Result<RowKeyParts> parts = ParseRowKey(row);
  if (!parts.ok()) return std::string(hex);
  const std::string keyspace = parts->keyspace == Keyspace() ? "" : fmt::format("@{}", parts->keyspace.id);
  return fmt::format("{}{}:{}", parts->mode == KeyMode::kRaw ? "raw" : "txn", keyspace,
                     Printable(parts->user_key, kBorderBytesShownMax));
}

std::string ClientNameOf(const Capsule& capsule, std::string_view word) {
  const std::optional<NodeId> node = NodeByText(word);
  uint32_t first = 0;
  for (size_t i = 0; node && i < capsule.workloads.size(); ++i) {
    const CapsuleWorkload& workload = capsule.workloads[i];
    for (uint32_t client = 0; client < workload.options.clients; ++client) {
      if (*node != ClientNodeOf(first + client)) continue;
      if (!capsule.cluster.clients_together) return fmt::format("{}{}/client{}", workload.name, i, client);
      if (client == 0) return fmt::format("{}{}/clients", workload.name, i);
    }
    first += workload.options.clients;
  }
  return std::string(word);
}

}  // namespace

std::string WithReadableBorders(std::string text) {
  constexpr std::string_view kEnd = ") epoch";
  for (size_t end = text.find(kEnd); end != std::string::npos; end = text.find(kEnd, end + 1)) {
    const size_t open = text.rfind('[', end);
    const size_t comma = text.find(", ", open);
    if (open == std::string::npos || comma > end) continue;
    const std::string borders = BorderText(text.substr(open + 1, comma - open - 1), "start") + ", " +
                                BorderText(text.substr(comma + 2, end - comma - 2), "end");
    text.replace(open + 1, end - open - 1, borders);
    end = open + 1 + borders.size();
  }
  return text;
}

std::string WithClientNames(const Capsule& capsule, std::string_view fault) {
  std::string text;
  while (!fault.empty()) {
    const size_t end = std::min(fault.find_first_of(" ,"), fault.size());
    text += ClientNameOf(capsule, fault.substr(0, end));
    text += fault.substr(end, 1);
    fault.remove_prefix(std::min(end + 1, fault.size()));
  }
  return text;
}

}  // namespace orrery::faults
