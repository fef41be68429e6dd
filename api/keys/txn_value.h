#pragma once

#include "runtime/base/bytes.h"

namespace orrery {

/// Where other protocols keep what they store among the transactional keys. Beside the client's value stands what they
/// know of it (server/redis/data/layout.h): at most so many bytes.
inline constexpr ByteView kRecordPrefix = "redis/";
inline constexpr size_t kRecordBytesMax = 64;
/// The cursor of the Redis sweeper of releases up to 0.2.0, in the default keyspace. It is no user data.
inline constexpr char kRedisSweepKey[] = "redis/sweep";

/// kTooLarge naming key and limit: what a client gives a transactional key has kValueBytesMax at most.
Status ValidateTxnValue(ByteView key, ByteView value);

}  // namespace orrery
