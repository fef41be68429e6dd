#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// A command as a client sent it: its name, then its arguments. Never empty.
using RespCommand = std::vector<Bytes>;
/// What it costs to hold it. May yield.
size_t BytesOf(const RespCommand& command);

/// What a command may cost its reader.
struct RespLimits {
  size_t line_bytes_max = size_t{64} << 10;      ///< Of an inline command, or of a length.
  size_t arguments_max = size_t{1} << 20;        ///< The name included.
  size_t argument_bytes_max = size_t{16} << 20;  ///< Of one.
  size_t command_bytes_max = size_t{64} << 20;   ///< Of all together, each with what it costs to hold it.
  /// Of the payload of RESTORE or FUNCTION RESTORE, to which the two limits above do not apply. It is more than any
  /// reply, so whatever DUMP has returned fits.
  size_t payload_bytes_max = size_t{521} << 20;
};

/// Reads what clients of Redis send (RESP, https://redis.io/docs/reference/protocol-spec/): arrays of strings, or lines
/// of words as people type them. Without I/O: bytes go in, commands come out. Never suspends.
class RespReader {
 public:
  explicit RespReader(const RespLimits& limits) : limits_(limits) {}

  void Feed(ByteView bytes) { buffer_.append(bytes); }
  /// The next whole command; nothing: it needs more bytes. kInvalidArgument with Redis' own words: this is no client of
  /// Redis, or asks for too much. kClosed: it is an HTTP request. Nothing can be read after an error.
  Result<std::optional<RespCommand>> Next();

  /// While false, a command may have 10 words of 16 KiB each, as in Redis.
  void set_authenticated(bool authenticated) { authenticated_ = authenticated; }
  /// In the middle of a command.
  bool begun() const { return arguments_left_ > 0 || position_ < buffer_.size(); }
  /// Bytes it keeps: at most what its limits allow, and what was fed since the last Next().
  size_t held() const { return command_bytes_ + payload_bytes_ + buffer_.size(); }

 private:
  /// The next line without its end; nothing: it is not whole. Points into the buffer.
  Result<std::optional<ByteView>> TakeLine(const char* complaint);
  /// Reads "*3" or a line of words. True: a command is whole.
  Result<bool> Begin(ByteView line);
  Result<bool> ReadArguments();
  Status BeginArgument(ByteView line);
  void Compact();

  RespLimits limits_;
  bool authenticated_ = true;
  bool first_command_ = true;
  Bytes buffer_;
  size_t position_ = 0;  ///< In the buffer: what is before was read.
  RespCommand command_;
  size_t command_bytes_ = 0;
  size_t payload_bytes_ = 0;  ///< Not counted in command_bytes_.
  uint64_t arguments_left_ = 0;
  std::optional<size_t> argument_left_;  ///< Bytes of the argument that is being read.
};

/// The words of an inline command: separated by spaces, in "quotes\n" or 'quotes' where they hold some. nullopt: a
/// quote is not closed, or something follows it at once.
std::optional<RespCommand> SplitWords(ByteView line);

}  // namespace orrery
