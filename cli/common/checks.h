#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "runtime/real/address.h"
#include "server/store/addresses/reachable.h"

namespace orrery::cli {

/// For CLI11's check(): an id of `what`.
inline CLI::Validator IdCheck(const std::string& what) {
  return CLI::Validator(
      [what](const std::string& word) {
        const bool digits = !word.empty() && word.find_first_not_of("0123456789") == std::string::npos;
        const bool zero = word.find_first_not_of('0') == std::string::npos;
        if (digits && !zero && word.size() <= 18) return std::string();
        return "\"" + word + "\" is not a " + what + " id: a positive whole number";
      },
      "ID");
}
inline CLI::Validator StoreIdCheck() {
  return IdCheck("store");
}
inline CLI::Validator RegionIdCheck() {
  return IdCheck("region");
}

/// Refuses an empty value, as of an unset shell variable, which would silently mean the default.
inline CLI::Validator NotEmptyCheck() {
  return CLI::Validator([](const std::string& word) { return word.empty() ? "the value is empty" : ""; }, "");
}

/// What is wrong with "host:port" to listen at, with a port that is known to others; empty: nothing.
inline std::string WrongAddress(const std::string& word) {
  const Result<HostPort> parts = ParseAddress(word);
  if (!parts.ok()) return std::string(parts.status().message());
  return parts->port == "0" ? "address \"" + word + "\": the port must not be 0" : std::string();
}
/// For CLI11's check(): where to listen.
inline CLI::Validator ListenCheck() {
  return CLI::Validator([](const std::string& word) { return WrongAddress(word); }, "HOST:PORT");
}
/// For CLI11's check(): where others, who are told of it, connect to.
inline CLI::Validator AddressCheck() {
  return CLI::Validator(
      [](const std::string& word) {
        const std::string wrong = WrongAddress(word);
        if (!wrong.empty() || IsReachable(word)) return wrong;
        return "address \"" + word + "\": " + kUnreachable;
      },
      "HOST:PORT");
}

}  // namespace orrery::cli
