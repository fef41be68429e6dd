#include "pd/keyspaces.h"

#include <algorithm>
#include <cctype>

#include "api/keys.h"

namespace orrery {
namespace {

std::string DeletionName(uint32_t id) {
  return "#" + std::to_string(id);
}

bool IsDeleted(const PdState& state, uint32_t id) {
  return state.keyspaces().contains(DeletionName(id));
}

}  // namespace

std::map<std::string, uint32_t> LiveKeyspaces(const PdState& state) {
  std::map<std::string, uint32_t> live = state.keyspaces();
  std::erase_if(live, [&](const auto& keyspace) { return IsDeleted(state, keyspace.second); });
  return live;
}

Result<PdCommand> DecideKeyspace(const PdState& state, const std::string& name) {
  constexpr size_t kNameMax = 64;
  const auto allowed = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-'; };
  if (name.empty() || name.size() > kNameMax || !std::ranges::all_of(name, allowed)) {
    return Status(StatusCode::kInvalidArgument,
                  "the name of a keyspace has 1 to 64 letters, digits, \"_\" and \"-\": " + Printable(name));
  }
  const auto former = state.keyspaces().find(name);
  const bool was_used = former != state.keyspaces().end();
  if (name == kDefaultKeyspaceName || (was_used && !IsDeleted(state, former->second))) {
    return Status(StatusCode::kAlreadyExists, "there is a keyspace " + name);
  }
  uint32_t last = 0;  // That of the default one.
  for (const auto& [other, id] : state.keyspaces()) last = std::max(last, id);
  // The greatest number ends ranges of the one before it.
  if (last + 1 >= kKeyspaceMax) return Status(StatusCode::kConflict, "there are no more numbers for keyspaces");
  PdCommand command{.decided_on = state.decided_at(), .records = {KeyspaceRecord{.name = name, .id = last + 1}}};
  // Stores tell by the number of records that their copy is outdated.
  if (was_used) {
    command.records.emplace_back(
        KeyspaceRecord{.name = DeletionName(former->second) + ":" + name, .id = former->second});
  }
  return command;
}

Result<PdCommand> DecideKeyspaceDeletion(const PdState& state, const std::string& name, uint32_t id) {
  if (name == kDefaultKeyspaceName)
    return Status(StatusCode::kInvalidArgument, "the default keyspace cannot be deleted");
  PdCommand command{.decided_on = state.decided_at(), .records = {}};
  if (IsDeleted(state, id)) return command;
  const auto found = state.keyspaces().find(name);
  if (found == state.keyspaces().end() || found->second != id) {
    return Status(StatusCode::kNotFound,
                  "there is no keyspace " + Printable(name) + " with the number " + std::to_string(id));
  }
  command.records.emplace_back(KeyspaceRecord{.name = DeletionName(id), .id = id});
  return command;
}

}  // namespace orrery
