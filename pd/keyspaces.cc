#include "pd/keyspaces.h"

#include <algorithm>
#include <cctype>

#include "api/keys/keys.h"

namespace orrery {
namespace {

std::string DeletionName(uint32_t id) {
  return "#" + std::to_string(id);
}

/// That of the default keyspace if there never was another.
uint32_t LastKeyspaceNumber(const PdState& state) {
  uint32_t last = 0;
  for (const auto& [name, id] : state.keyspaces()) last = std::max(last, id);
  return last;
}

KeyspaceLife LifeOf(const PdState& state, const std::string& name, uint32_t id) {
  const auto known = state.keyspace_lives().find(id);
  return known == state.keyspace_lives().end() ? KeyspaceLife{.id = id, .name = name} : known->second;
}

}  // namespace

bool IsKeyspaceDeleted(const PdState& state, uint32_t id) {
  return state.keyspaces().contains(DeletionName(id));
}

std::map<std::string, uint32_t> LiveKeyspaces(const PdState& state) {
  std::map<std::string, uint32_t> live = state.keyspaces();
  std::erase_if(live, [&](const auto& keyspace) { return IsKeyspaceDeleted(state, keyspace.second); });
  return live;
}

KeyspaceLives KeyspaceLivesSince(const PdState& state, Timestamp since) {
  KeyspaceLives all{.lives = {{.name = kDefaultKeyspaceName}}, .numbers_below = LastKeyspaceNumber(state) + 1};
  for (const auto& [name, id] : LiveKeyspaces(state)) all.lives.push_back(LifeOf(state, name, id));
  for (const auto& [id, life] : state.keyspace_lives()) {
    if (life.deleted > since) all.lives.push_back(life);
  }
  std::ranges::sort(all.lives, {}, &KeyspaceLife::id);
  return all;
}

Result<PdCommand> DecideKeyspace(const PdState& state, const std::string& name, uint32_t least_id, Timestamp now) {
  constexpr size_t kNameMax = 64;
  const auto allowed = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-'; };
  if (name.empty() || name.size() > kNameMax || !std::ranges::all_of(name, allowed)) {
    return Status(StatusCode::kInvalidArgument,
                  "the name of a keyspace has 1 to 64 letters, digits, \"_\" and \"-\": " + Printable(name));
  }
  const auto former = state.keyspaces().find(name);
  const bool was_used = former != state.keyspaces().end();
  if (name == kDefaultKeyspaceName || (was_used && !IsKeyspaceDeleted(state, former->second))) {
    return Status(StatusCode::kAlreadyExists, "there is a keyspace " + name);
  }
  const uint32_t id = std::max(LastKeyspaceNumber(state) + 1, least_id);
  // The greatest number ends ranges of the one before it.
  if (id >= kKeyspaceMax) return Status(StatusCode::kConflict, "there are no more numbers for keyspaces");
  PdCommand command{.decided_on = state.decided_at(), .records = {KeyspaceRecord{.name = name, .id = id}}};
  if (Has(state.version(), Feature::kHistories)) {
    command.records.emplace_back(KeyspaceLife{.id = id, .name = name, .created = now});
  }
  // Stores tell by the number of records that their copy is outdated.
  if (was_used) {
    command.records.emplace_back(
        KeyspaceRecord{.name = DeletionName(former->second) + ":" + name, .id = former->second});
  }
  return command;
}

Result<PdCommand> DecideKeyspaceDeletion(const PdState& state, const std::string& name, uint32_t id, Timestamp now) {
  if (name == kDefaultKeyspaceName)
    return Status(StatusCode::kInvalidArgument, "the default keyspace cannot be deleted");
  PdCommand command{.decided_on = state.decided_at(), .records = {}};
  if (IsKeyspaceDeleted(state, id)) return command;
  const auto found = state.keyspaces().find(name);
  if (found == state.keyspaces().end() || found->second != id) {
    return Status(StatusCode::kNotFound,
                  "there is no keyspace " + Printable(name) + " with the number " + std::to_string(id));
  }
  command.records.emplace_back(KeyspaceRecord{.name = DeletionName(id), .id = id});
  if (Has(state.version(), Feature::kHistories)) {
    KeyspaceLife life = LifeOf(state, name, id);
    life.deleted = std::max(now, life.created.Next());
    command.records.emplace_back(std::move(life));
  }
  return command;
}

}  // namespace orrery
