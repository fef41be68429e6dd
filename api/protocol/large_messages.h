#pragma once

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>

#include <cstddef>

#include "runtime/base/bytes.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"

/// Helpers for protobuf messages that are too large to process in one iteration of the event loop.
namespace orrery {

/// Parses `bytes` into `message`. Returns false if they are malformed. Suspends like YieldAfterWork.
[[nodiscard]] inline bool ParseInSlices(ByteView bytes, google::protobuf::MessageLite& message) {
  static constexpr int kChunkBytes = 16 << 10;
  static constexpr size_t kChunkUnits = 64;
  class Chunks final : public google::protobuf::io::ZeroCopyInputStream {
   public:
    explicit Chunks(ByteView all) : array_(all.data(), static_cast<int>(all.size()), kChunkBytes) {}
    bool Next(const void** data, int* size) override {
      YieldAfterWork(kChunkUnits);
      return array_.Next(data, size);
    }
    void BackUp(int count) override { array_.BackUp(count); }
    bool Skip(int count) override { return array_.Skip(count); }
    int64_t ByteCount() const override { return array_.ByteCount(); }

   private:
    google::protobuf::io::ArrayInputStream array_;
  };
  if (bytes.size() <= kChunkBytes) return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  Chunks chunks(bytes);
  const bool parsed = message.ParseFromZeroCopyStream(&chunks);
  YieldAfterWork(bytes.size() / kChunkBytes * kChunkUnits);  // Processing it takes about as long again.
  return parsed;
}

/// Whether encoding and destroying `response` would take more than one time slice of the event loop. This check takes
/// less. Does not suspend.
template <class Response>
bool IsLargeResponse(const Response& response) {
  constexpr TunableSize kLargeRows("size.protocol.large_response_rows", 4096);
  constexpr size_t kLargeBytes = size_t{1} << 20;
  const auto is_large = [&](int rows) {
    return kLargeRows.ReachedBy(static_cast<size_t>(rows)) || response.ByteSizeLong() >= kLargeBytes;
  };
  if constexpr (requires { response.pairs_size(); }) return is_large(response.pairs_size());
  if constexpr (requires { response.kvs_size(); }) return is_large(response.kvs_size());
  if constexpr (requires { response.locks_size(); }) return is_large(response.locks_size());
  return false;
}

}  // namespace orrery
