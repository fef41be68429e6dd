#include "api/protocol/resp/resp_writer.h"
#include "runtime/base/assert.h"
#include "runtime/base/memory_account.h"
#include "runtime/fiber/long_work.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <string>

namespace orrery {
namespace {

/// Below it every whole number is a double.
constexpr double kWholeMax = 9007199254740992.0;
/// Between two answers: connections live long, and are many.
constexpr size_t kKeptBytesMax = size_t{64} << 10;
constexpr size_t kReplyHeadBytes = size_t{2} << 20;
/// Large enough to be mapped separately: unused pages cost nothing, and freed ones return to the system.
constexpr size_t kReplyBlockBytes = size_t{32} << 20;
constexpr size_t kReplyCopyBytes = size_t{256} << 10;

}  // namespace

Bytes FormatDouble(double value) {
  if (std::isnan(value)) return "nan";
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  if (std::abs(value) < kWholeMax && value == std::trunc(value)) {
    return value == 0 && std::signbit(value) ? "-0" : std::to_string(static_cast<int64_t>(value));
  }
  std::array<char, 32> text{};
  // Redis writes an exponent from 1e17 on, where the shortest form could still be one with all digits.
  const auto [end, error] = std::abs(value) >= 1e17 ? std::to_chars(text.data(), text.data() + text.size(), value,
                                                                    std::chars_format::scientific)
                                                    : std::to_chars(text.data(), text.data() + text.size(), value);
  static_cast<void>(error);  // No double needs more.
  return Bytes(text.data(), end);
}

void RespWriter::Clear() {
  ReturnTo(0);
  if (head_.capacity() > kKeptBytesMax) head_.shrink_to_fit();
}

Bytes RespWriter::out() const {
  Bytes all = head_;
  for (const Bytes& block : blocks_) all += block;
  return all;
}

ByteView RespWriter::PieceAt(size_t offset) const {
  ORRERY_ASSERT(offset < size_);
  if (offset < kReplyHeadBytes) return ByteView(head_).substr(offset);
  offset -= kReplyHeadBytes;
  return ByteView(blocks_[offset / kReplyBlockBytes]).substr(offset % kReplyBlockBytes);
}

void RespWriter::ReturnTo(size_t size) {
  ORRERY_ASSERT(size <= size_);
  while (!blocks_.empty() && size_ - blocks_.back().size() >= size) {
    size_ -= blocks_.back().size();
    blocks_.pop_back();
    YieldAfterWork(kWorkUnitsPerSlice);
  }
  Bytes& last = blocks_.empty() ? head_ : blocks_.back();
  last.resize(last.size() - (size_ - size));
  size_ = size;
}

void RespWriter::Append(ByteView written) {
  while (!written.empty()) {
    const size_t room = kReplyHeadBytes + blocks_.size() * kReplyBlockBytes - size_;
    if (room == 0) {
      blocks_.emplace_back().reserve(kReplyBlockBytes);
      continue;
    }
    const ByteView piece = written.substr(0, std::min(room, kReplyCopyBytes));
    (blocks_.empty() ? head_ : blocks_.back()) += piece;
    size_ += piece.size();
    written.remove_prefix(piece.size());
    YieldAfterWork(WorkOfBytes(piece.size()));
  }
}

void RespWriter::Append(const RespWriter& other, size_t begin, size_t end) {
  while (begin < end) {
    const ByteView piece = other.PieceAt(begin).substr(0, end - begin);
    Append(piece);
    begin += piece.size();
  }
}

void RespWriter::Line(char type, ByteView text) {
  Append(Bytes(1, type).append(text).append("\r\n"));
}

void RespWriter::Count(char type, size_t count) {
  Line(type, std::to_string(count));
}

void RespWriter::Error(ByteView text) {
  Bytes line(text);
  std::replace_if(
      line.begin(), line.end(), [](char byte) { return byte == '\r' || byte == '\n'; }, ' ');
  Line('-', line);
}

void RespWriter::Integer(int64_t value) {
  Line(':', std::to_string(value));
}

void RespWriter::Bulk(ByteView bytes) {
  if (full()) return;
  BeginBulk(bytes.size());
  BulkPiece(bytes);
  if (!lacks_memory_) EndBulk();
}

void RespWriter::BulkPiece(ByteView bytes) {
  for (size_t at = 0; at < bytes.size(); at += kReplyCopyBytes) {
    const size_t held = std::min(size_ + bytes.size(), kReplyHeadBytes);
    lacks_memory_ = memory_ != nullptr && !memory_->CheckBuffer(held).ok();
    if (lacks_memory_) return;
    Append(bytes.substr(at, kReplyCopyBytes));
  }
}

void RespWriter::Double(double value) {
  if (protocol_ == 3) return Line(',', FormatDouble(value));
  Bulk(FormatDouble(value));
}

void RespWriter::Verbatim(ByteView text) {
  if (protocol_ != 3) return Bulk(text);
  Count('=', text.size() + 4);
  Append("txt:");
  Append(text);
  Append("\r\n");
}

}  // namespace orrery
