#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "runtime/base/session_window.h"
#include "runtime/base/status.h"

/// How writes are named, so that one that arrives twice takes effect once.
namespace orrery {

/// The scope in which the numbers of a client's writes are unique. The client makes it itself.
struct WriteSession {
  /// Milliseconds since 1970: the physical part of a timestamp that the placement driver gave the client for it.
  uint64_t opened_ms = 0;
  uint64_t random = 0;

  /// Older sessions first.
  friend auto operator<=>(const WriteSession&, const WriteSession&) = default;
};

/// The name of one write. A client that repeats the write repeats session and number. A write may have no name; then it
/// takes effect as often as it arrives.
struct WriteId {
  WriteSession session;
  /// From 1; 0: the write has no name.
  uint64_t number = 0;
  /// The session's lowest number whose answer the client still awaits. Regions forget the numbers below it.
  uint64_t lowest_unanswered = 0;

  bool named() const { return number != 0; }
  friend bool operator==(const WriteId&, const WriteId&) = default;
};

inline constexpr uint64_t kWriteNumberMax = (uint64_t{1} << 62) - 1;

/// Ok if `id` is no name or one that regions can remember, else kInvalidArgument.
inline Status CheckWriteId(const WriteId& id) {
  if (!id.named()) return Status::Ok();
  if (id.lowest_unanswered == 0 || id.lowest_unanswered > id.number) {
    return Status(StatusCode::kInvalidArgument, "the lowest unanswered number is " +
                                                    std::to_string(id.lowest_unanswered) + ", the write's own is " +
                                                    std::to_string(id.number));
  }
  if (id.number > kWriteNumberMax) {
    return Status(StatusCode::kInvalidArgument, "write " + std::to_string(id.number) + ": no session has so many");
  }
  if (id.number - id.lowest_unanswered < kSessionWindow) return Status::Ok();
  return Status(StatusCode::kInvalidArgument,
                "write " + std::to_string(id.number) + " is " + std::to_string(id.number - id.lowest_unanswered) +
                    " ahead of the session's lowest unanswered one; it must be less than " +
                    std::to_string(kSessionWindow));
}

}  // namespace orrery
