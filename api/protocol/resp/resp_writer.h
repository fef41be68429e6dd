#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

class MemoryAccount;

/// Writes answers in RESP2, or in RESP3 once the client has asked for it. What RESP2 has no type for becomes the
/// nearest one, as in Redis. Functions that write or take back bytes may yield to the event loop (YieldAfterWork).
class RespWriter {
 public:
  /// What may wait to be sent: room for a pipeline of 64 of the largest values. Beyond, it is full().
  static constexpr size_t kBytesMax = size_t{520} << 20;

  int protocol() const { return protocol_; }
  /// 2 or 3: from the next answer on.
  void set_protocol(int protocol) { protocol_ = protocol; }

  void Simple(ByteView text) { Line('+', text); }
  void Ok() { Simple("OK"); }
  /// Redis' errors begin with a word in capitals, "ERR" mostly. Ends of lines become spaces.
  void Error(ByteView text);
  void Integer(int64_t value);
  void Bulk(ByteView bytes);
  /// A string of `size` bytes, in pieces.
  void BeginBulk(size_t size) { Count('$', size); }
  void BulkPiece(ByteView bytes);
  void EndBulk() { Append("\r\n"); }
  void Null() { Append(protocol_ == 3 ? "_\r\n" : "$-1\r\n"); }
  /// Instead of an array.
  void NullArray() { Append(protocol_ == 3 ? "_\r\n" : "*-1\r\n"); }
  /// A string in RESP2.
  void Double(double value);
  /// Text for people; a plain string in RESP2.
  void Verbatim(ByteView text);

  // What follows are so many values; pairs of values for a map.
  void Array(size_t size) { Count('*', size); }
  void Map(size_t size) { protocol_ == 3 ? Count('%', size) : Count('*', size * 2); }
  /// A message that answers nothing.
  void Push(size_t size) { Count(protocol_ == 3 ? '>' : '*', size); }
  void Set(size_t size) { Count(protocol_ == 3 ? '~' : '*', size); }

  /// An array of the strings in a container.
  void Strings(const auto& strings) {
    Array(strings.size());
    for (const auto& each : strings) Bulk(each);
  }
  /// One pair of a map.
  void Field(ByteView name, ByteView text) {
    Bulk(name);
    Bulk(text);
  }
  void Field(ByteView name, std::integral auto number) {
    Bulk(name);
    Integer(static_cast<int64_t>(number));
  }

  /// A copy of everything written.
  Bytes out() const;
  /// Some of the bytes from `offset` on, at least one; valid until the next change. Requires: offset < size().
  ByteView PieceAt(size_t offset) const;
  size_t size() const { return size_; }
  /// Strings are left out: the answer that is being written has to be taken back.
  bool full() const { return size_ > kBytesMax || lacks_memory_; }
  /// Until the next call, it is also full() once `memory` has had no room for a string. Only for a caller who then
  /// takes the answer back. `memory` may be null.
  void Watch(MemoryAccount* memory) {
    memory_ = memory;
    lacks_memory_ = false;
  }
  MemoryAccount* memory() const { return memory_; }
  bool lacks_memory() const { return lacks_memory_; }
  /// Takes back what was written since size() was that.
  void ReturnTo(size_t size);
  void Append(ByteView written);
  /// Appends the bytes of another writer from `begin` up to `end`. Requires: end <= other.size().
  void Append(const RespWriter& other, size_t begin, size_t end);
  /// Also gives back the memory of a large answer.
  void Clear();

 private:
  void Line(char type, ByteView text);
  void Count(char type, size_t count);

  Bytes head_;
  std::vector<Bytes> blocks_;  ///< What follows a full head. Blocks are never reallocated, so growing copies nothing.
  size_t size_ = 0;
  int protocol_ = 2;
  MemoryAccount* memory_ = nullptr;
  bool lacks_memory_ = false;
};

/// As Redis prints it: whole numbers without a point, others as short as they can be read back.
Bytes FormatDouble(double value);

}  // namespace orrery
