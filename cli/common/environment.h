#pragma once

#include <cstdlib>
#include <string>

namespace orrery::cli {

/// Returns the value of an environment variable; empty if it is not set.
inline std::string EnvironmentValue(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing changes the environment.
  return value == nullptr ? "" : value;
}

inline constexpr char kConfigVariable[] = "ORRERY_CONFIG";
inline constexpr char kJoinVariable[] = "ORRERY_JOIN";
inline constexpr char kCertificatesVariable[] = "ORRERY_CERTIFICATES";

}  // namespace orrery::cli
