#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/base/time.h"

/// What gRPC writes into headers.
namespace orrery {

/// How a call ended. Numbers are the protocol's.
enum class GrpcCode : uint8_t {
  kOk = 0,
  kCancelled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kAlreadyExists = 6,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kAborted = 10,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

/// "250m" is 250 ms: one to eight digits and one of H M S m u n. Nothing for anything else.
std::optional<Duration> ParseGrpcTimeout(std::string_view text);

/// For grpc-message: whatever is no printable ASCII character, and '%', becomes %XX.
std::string EncodeGrpcMessage(std::string_view message);

}  // namespace orrery
