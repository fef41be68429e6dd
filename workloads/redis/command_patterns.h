#pragma once

#include <span>
#include <string_view>

/// The syntax of every Redis command, as CommandGrammar draws it.
///
/// A pattern is a list of words. In a word, `|` separates alternatives, of which one is drawn, and `,` separates the
/// arguments of an alternative; an empty alternative has none. An argument is a literal or one of these:
///
///   $s $n $h $m $l $z $x   a key that usually holds a string, number, hash, set, list, sorted set or stream
///   $p                     likewise, a HyperLogLog
///   $k                     any key
///   $*                     a glob for all keys
///   $text                  `text` between the prefix and the suffix of the keys
///   %name                  a word of an ArgumentClass
///   #long #stem #edge      a long value; one of three members too long for a row's key; a word about as long as a key
///   #integer #float #text  a boundary value of that type, from workloads/boundaries.h
///   #id                    likewise, the id of a stream entry
///   #dump #library         a payload for RESTORE, sometimes damaged behind its checksum; kLibrary
///   #nth #count            in Resizings(): one of many members; how many the command names
///   @s @ms                 a time near the present, in seconds or milliseconds since 1970
///   _                      the empty string
namespace orrery::command_patterns {

/// The ordinary and boundary values of one class of arguments. Both sets are written as words of a pattern.
struct ArgumentClass {
  std::string_view name;
  std::string_view ordinary;
  std::string_view boundary;
  /// Other values than the ordinary ones could block for long or reach another client's database.
  bool guarded = false;
};

inline constexpr std::string_view kLibrary =
    "#!lua name=drawn\nredis.register_function{function_name='first_key', flags={'no-writes'}, "
    "callback=function(keys) return keys[1] end}";

using Patterns = std::span<const std::string_view>;

/// Requires: the class exists.
const ArgumentClass& ClassNamed(std::string_view name);

/// Each gives a key, its second word, a value of its type.
Patterns Fills();
/// Each gives a key, its second word, a value with only one or two members.
Patterns SmallFills();
/// Each makes the key `$k` absent.
Patterns Endings();
/// Each adds many members to a key, or removes many. A final `...` repeats the word before it; without one, the whole
/// command is repeated.
Patterns Resizings();
/// Follow a fill of a stream, with that stream for `$x`.
Patterns GroupFills();
/// They concern only their keys, and depend on the time only through keys that expire.
Patterns Untimed();
/// They concern only their keys, but their reply or effect depends on the exact time.
Patterns Timed();
/// The first commands of cursor iterations, with COUNT directly behind the cursor.
Patterns Scans();
/// They concern the connection or the whole server, or the server chooses their effect.
Patterns Others();

}  // namespace orrery::command_patterns
