#pragma once

#include <string>
#include <string_view>

#include "api/timestamp.h"

/// The codec of one error: a read below the GC safe point. TiKV's protocol has no field for it, so it travels as the
/// text of KeyError::abort, and kTooOldWords is part of the wire format: never change it.
namespace orrery {

inline constexpr char kTooOldWords[] = " is too old: the safe point is ";

inline std::string EncodeReadTooOld(Timestamp read, Timestamp safe_point) {
  return "the read as of " + ToString(read) + kTooOldWords + ToString(safe_point);
}

inline bool IsReadTooOld(std::string_view abort) {
  return abort.find(kTooOldWords) != std::string_view::npos;
}

}  // namespace orrery
