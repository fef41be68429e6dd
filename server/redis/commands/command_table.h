#pragma once

#include <map>
#include <span>
#include <string_view>

#include "server/redis/commands/command.h"

namespace orrery {

/// The commands that a server knows; session/all_commands.h fills it. Nothing here suspends.
class RedisCommandTable {
 public:
  /// `group`: as COMMAND DOCS names it. Both arguments outlive the table.
  void Add(std::span<const RedisCommand> commands, std::string_view group) {
    for (const RedisCommand& command : commands) {
      commands_.emplace(command.name, &command);
      groups_.emplace(command.name, group);
    }
  }

  /// nullptr: there is none. `name` in lowercase.
  const RedisCommand* Find(std::string_view name) const {
    const auto found = commands_.find(name);
    return found == commands_.end() ? nullptr : found->second;
  }
  /// Requires: `command` was added.
  std::string_view GroupOf(const RedisCommand& command) const { return groups_.at(command.name); }
  const std::map<std::string_view, const RedisCommand*>& by_name() const { return commands_; }

 private:
  std::map<std::string_view, const RedisCommand*> commands_;
  std::map<std::string_view, std::string_view> groups_;
};

}  // namespace orrery
