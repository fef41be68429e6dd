#pragma once

#include <string_view>
#include <vector>

#include "api/protocol/resp/redis_visit.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"

namespace orrery {

/// The limit of docs/reference/limits.md.
inline constexpr size_t kRedisKeyBytesMax = 4000;

/// Generates random commands from command_patterns.h about a few keys with a common prefix and suffix. Arguments take
/// ordinary and boundary values, keys sometimes hold another type, and some commands then have a word dropped, replaced
/// or repeated. Nothing suspends.
class CommandGrammar {
 public:
  /// MOVE and COPY also write to this database.
  static constexpr uint32_t kOtherDatabase = 14;
  /// DrawFlush() empties this one.
  static constexpr uint32_t kScratchDatabase = 15;
  /// No command names the key that has this between the prefix and the suffix.
  static constexpr char kStampName[] = "stamp";

  enum class Scope : uint8_t {
    /// Commands have a valid number of words, name only Keys(), and block for at most 10 ms.
    kPrivateKeys,
    /// The caller has the server to itself. Nothing is guaranteed, and boundary values are frequent.
    kWholeServer,
  };

  /// Absolute expiry times are drawn around `now_ms`, in milliseconds since 1970. `random` outlives the grammar.
  CommandGrammar(Bytes prefix, uint64_t now_ms, Random& random, Scope scope = Scope::kPrivateKeys, Bytes suffix = {});

  /// `probes` counts the boundary values, and outlives the grammar.
  void set_probes(Probes& probes) { probes_ = &probes; }

  /// Every key that a command may write. Some extend another by a zero byte, and the last has the greatest length.
  static std::vector<Bytes> Keys(const Bytes& prefix, const Bytes& suffix = {});
  /// The commands that have a pattern, in capitals and sorted.
  static std::vector<Bytes> Names();

  /// Requires: Scope::kWholeServer, and one of Names().
  RedisWords Draw(const Bytes& name);
  /// A command to send on its own. It depends on the time only through keys that expire.
  RedisWords DrawSingle();
  /// Most later commands name `key`, which is one of Keys(), and fit `type`, which is what TYPE replies for it.
  void Focus(const Bytes& key, std::string_view type);
  /// One of Keys(), most often the focus.
  Bytes DrawKey() { return DrawKey('k'); }
  /// Many different commands about the focus, or about any one key if there is none. Between them the key ends, comes
  /// back with its own type or another, grows and shrinks. Their effect is determined by the state and the time; unless
  /// they are `timed`, each is as of DrawSingle().
  RedisCommands DrawSequence(bool timed);
  /// Like DrawSequence(), but the focus starts with a member or two and is not filled again. The many commands that
  /// follow share few arguments, so they meet what earlier ones have emptied or removed. Requires: a focus.
  RedisCommands DrawLongSequence(bool timed);
  /// Commands that give `key` a value of its type, if it is absent. Empty for a word that is not one of Keys().
  RedisCommands DrawFill(const Bytes& key);
  /// Commands that give every key a value of its type.
  RedisCommands DrawPopulation();
  /// A transaction with the commands that concern a whole database. It empties kScratchDatabase first, so that its
  /// replies do not depend on other clients, and returns to `database`.
  RedisCommands DrawFlush(uint32_t database);
  /// The first command of a cursor iteration.
  RedisWords DrawScan();
  /// A write that adds or removes an element of what `scan` iterates over.
  RedisWords DrawChangeOf(const RedisWords& scan);

 private:
  struct Argument {
    Bytes text;
    bool guarded = false;  ///< In Scope::kPrivateKeys, it must stay as it is.
  };
  using Arguments = std::vector<Argument>;

  /// `key`: if not empty, it stands for every key of the pattern.
  Arguments ExpandArguments(std::string_view pattern, const Bytes& key = {});
  RedisWords Expand(std::string_view pattern, const Bytes& key = {});
  void ExpandWord(std::string_view word, const Bytes& key, Arguments& arguments);
  void ExpandClass(std::string_view name, const Bytes& key, Arguments& arguments);
  Bytes ExpandLiteral(std::string_view argument);
  Bytes DrawKey(char type);
  RedisCommands DrawFill(const Bytes& key, char type);
  /// Ends the focus and fills it again, or changes its size a lot.
  RedisCommands DrawTurn();
  RedisCommands DrawResizing();
  RedisWords DrawAboutFocus(bool timed);
  /// Whether a row of the longest key might be too long to be stored. The reference has no such limit.
  bool OverfillsLongestKey(const RedisWords& words) const;
  /// Like Expand(), but some results are malformed.
  RedisWords ExpandAndMutate(std::string_view pattern);
  void Mutate(Arguments& arguments);
  bool IsInScope(const RedisWords& words) const;

  Bytes prefix_;
  uint64_t now_ms_;
  Random& random_;
  Scope scope_;
  Bytes suffix_;
  std::vector<Bytes> keys_;
  Probes* probes_ = nullptr;
  bool is_narrow_ = false;  ///< DrawLongSequence() is drawing.
  Bytes focus_;
  char focus_type_ = 0;          ///< As in patterns; 0: it is probably absent.
  bool focus_is_named_ = false;  ///< By the command that is being drawn.
  uint64_t resized_by_ = 1;      ///< How many members that command names.
};

/// A glob pattern that matches exactly the names that start with `prefix`.
Bytes GlobOfPrefix(std::string_view prefix);

}  // namespace orrery
