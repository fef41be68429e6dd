#pragma once

#include <cstdint>

namespace orrery {

/// How a process uses TLS for the native protocol. Neighbouring modes understand each other, so a running cluster
/// moves from one to the next by a rolling restart. A connection that fails with TLS is never retried without it.
enum class ClusterTlsMode : uint8_t {
  kOff,      ///< Plain text only.
  kAccept,   ///< Accepts both, and dials in plain text.
  kDial,     ///< Accepts both, and dials with TLS.
  kRequire,  ///< TLS only.
};

}  // namespace orrery
