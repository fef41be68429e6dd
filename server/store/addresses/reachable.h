#pragma once

#include <string_view>

namespace orrery {

/// Whether others can reach somebody at "host:port". "0.0.0.0:80" says where to listen, not which machine it is.
inline bool IsReachable(std::string_view address) {
  return !address.starts_with("0.0.0.0:") && !address.starts_with("[::]:");
}
inline constexpr char kUnreachable[] = "this address is advertised to others, so it must name this machine";

}  // namespace orrery
