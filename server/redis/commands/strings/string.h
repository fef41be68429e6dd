#pragma once

#include <map>
#include <optional>

#include "runtime/base/function_ref.h"
#include "server/redis/commands/command.h"

namespace orrery {

/// Reads and changes parts of a string value for one command. A short string lies in its record. A long one has a row
/// for each *page* that is not all zeros, so the cost of an access depends only on its length. Offsets are in bytes.
/// Functions with a result suspend, and return the transaction's errors.
class RedisString {
 public:
  /// `record` was found at `place`, and is of a string. `call` outlives it.
  RedisString(RedisCall& call, Bytes place, std::optional<RedisRecord> record)
      : call_(&call), place_(std::move(place)), exists_(record), record_(std::move(record).value_or(RedisRecord())) {}

  /// The key that is word `index` of the command; empty if there is none. An error if it is of another type.
  static Result<RedisString> Find(RedisCall& call, size_t index);
  /// Fills the value of a record that was found at `place`, if it is a string with pages. An error if there is not the
  /// memory for it and `held_bytes` more.
  static Status Load(RedisCall& call, const Bytes& place, RedisRecord& record, size_t held_bytes = 0);
  /// Puts the value of `record` in the place of whatever is there. An error if it is too long.
  static Status Replace(RedisCall& call, const Bytes& place, RedisRecord record);

  bool exists() const { return exists_; }
  uint64_t size() const { return record_.is_paged() ? record_.length : record_.value.size(); }

  /// Shows the bytes from `begin` up to `end` piece by piece, for as long as `visit` returns true. Requires: they are
  /// there, and nothing was written.
  Status Visit(uint64_t begin, uint64_t end, FunctionRef<Result<bool>(uint64_t offset, ByteView piece)> visit) const;
  /// Answers with these bytes, without holding them all. Requires: as Visit.
  Status Tell(uint64_t begin, uint64_t end) const;
  /// A few bytes. Zeros follow the string.
  Result<Bytes> Read(uint64_t offset, size_t count);
  /// It grows as far as needed, by zeros. An error if that is too long.
  Status Write(uint64_t offset, ByteView bytes);
  /// The last step of a change.
  Status Save();

 private:
  struct Page {
    Bytes bytes;  ///< Zeros follow.
    bool is_changed = false;
  };

  Bytes PageRow(uint64_t number) const { return RedisRows(place_, record_.incarnation) + NumberBytes(number); }
  Result<Page*> PageAt(uint64_t number);
  Status PutPage(uint64_t number, ByteView bytes, bool may_exist) const;
  /// Moves the value out of the record. `size`: what it is about to be.
  Status MakePages(uint64_t size, uint64_t page_bytes);

  RedisCall* call_;
  Bytes place_;
  bool exists_;
  RedisRecord record_;
  std::map<uint64_t, Page> pages_;  ///< Those that Read and Write have used.
};

}  // namespace orrery
