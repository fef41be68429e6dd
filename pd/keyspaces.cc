#include "pd/keyspaces.h"

#include <algorithm>
#include <cctype>

#include "api/keys/keys.h"

namespace orrery {
namespace {

std::string DeletionName(uint32_t id) {
  return "#" + std::to_string(id);
}

std::string BegunDeletionName(uint32_t id) {
  return "#-" + std::to_string(id);
}

bool IsDeletionFinished(const PdState& state, uint32_t id) {
  return state.keyspaces().contains(DeletionName(id));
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

Result<uint32_t> NumberOfNewKeyspace(const PdState& state, uint32_t wanted) {
  const bool is_exact = Has(state.version(), Feature::kOwnedKeyspaces);
  const uint32_t id = is_exact ? wanted : std::max(LastKeyspaceNumber(state) + 1, wanted);
  // The greatest number ends ranges of the one before it.
  if (id >= kKeyspaceMax) return Status(StatusCode::kConflict, "there are no more numbers for keyspaces");
  if (!UsedKeyspaceNumbers(state).contains(id)) return id;
  return Status(StatusCode::kBusy, "the number that was chosen for the keyspace is in use");
}

Status CheckDeletable(const PdState& state, const std::string& name, uint32_t id) {
  if (name == kDefaultKeyspaceName) return {StatusCode::kInvalidArgument, "the default keyspace cannot be deleted"};
  const auto found = state.keyspaces().find(name);
  if (IsDeletionFinished(state, id)) return Status::Ok();
  if (found != state.keyspaces().end() && found->second == id && !name.starts_with('#')) return Status::Ok();
  return {StatusCode::kNotFound, "there is no keyspace " + Printable(name) + " with the number " + std::to_string(id)};
}

}  // namespace

bool IsKeyspaceDeleted(const PdState& state, uint32_t id) {
  return IsDeletionFinished(state, id) || state.keyspaces().contains(BegunDeletionName(id));
}

std::map<uint32_t, std::string> KeyspacesBeingDeleted(const PdState& state) {
  std::map<uint32_t, std::string> names;
  for (const auto& [name, id] : LiveKeyspaces(state)) {
    if (IsKeyspaceDeleted(state, id)) names[id] = name;
  }
  return names;
}

std::set<uint32_t> UsedKeyspaceNumbers(const PdState& state) {
  std::set<uint32_t> used = {Keyspace().id};
  for (const auto& [name, id] : state.keyspaces()) used.insert(id);
  return used;
}

std::map<std::string, uint32_t> LiveKeyspaces(const PdState& state) {
  std::map<std::string, uint32_t> live = state.keyspaces();
  std::erase_if(live, [&](const auto& keyspace) {
    return keyspace.first.starts_with('#') || IsDeletionFinished(state, keyspace.second);
  });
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

Result<PdCommand> DecideKeyspace(const PdState& state, const std::string& name, uint32_t id, Timestamp now) {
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
  if (was_used && !IsDeletionFinished(state, former->second)) {
    return Status(StatusCode::kAlreadyExists, "keyspace " + name + " is still being deleted: see `ctl keyspace list`");
  }
  ORRERY_ASSIGN_OR_RETURN(id, NumberOfNewKeyspace(state, id));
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
  ORRERY_RETURN_IF_ERROR(CheckDeletable(state, name, id));
  PdCommand command{.decided_on = state.decided_at(), .records = {}};
  if (IsDeletionFinished(state, id)) return command;
  command.records.emplace_back(KeyspaceRecord{.name = DeletionName(id), .id = id});
  if (Has(state.version(), Feature::kHistories)) {
    KeyspaceLife life = LifeOf(state, name, id);
    life.deleted = std::max(now, life.created.Next());
    command.records.emplace_back(std::move(life));
  }
  return command;
}

Result<PdCommand> DecideKeyspaceDeletionBegins(const PdState& state, const std::string& name, uint32_t id) {
  if (!Has(state.version(), Feature::kOwnedKeyspaces)) {
    return Status(StatusCode::kVersionMismatch, "recording the deletion of a keyspace needs cluster version 5");
  }
  ORRERY_RETURN_IF_ERROR(CheckDeletable(state, name, id));
  PdCommand command{.decided_on = state.decided_at(), .records = {}};
  if (!IsKeyspaceDeleted(state, id))
    command.records.emplace_back(KeyspaceRecord{.name = BegunDeletionName(id), .id = id});
  return command;
}

}  // namespace orrery
