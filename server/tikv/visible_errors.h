#pragma once

#include <string>

#include "api/proto/kvrpcpb.pb.h"

/// TiKV's clients do not read every error field, and take a response whose error they miss for an empty result. Each
/// MakeErrorVisible puts a refusal where all of them look, and leaves other responses unchanged. None suspends.
namespace orrery {

/// The one region error that all clients report at once instead of retrying. `why` must be UTF-8.
errorpb::Error FinalRegionError(const std::string& why);

/// Rust, Python, Java and TinySQL read only the errors of pairs.
void MakeErrorVisible(kvrpcpb::ScanResponse& response);
void MakeErrorVisible(kvrpcpb::BatchGetResponse& response);

/// Go and Java take a raw pair with an error for data.
void MakeErrorVisible(kvrpcpb::RawBatchGetResponse& response);
void MakeErrorVisible(kvrpcpb::RawScanResponse& response);
void MakeErrorVisible(kvrpcpb::RawBatchScanResponse& response);

/// Go reads only the region error. It would report a checksum of zero, or roll the transaction back.
void MakeErrorVisible(kvrpcpb::RawChecksumResponse& response);
void MakeErrorVisible(kvrpcpb::CheckSecondaryLocksResponse& response);

/// These requests address a store, so callers do not expect a region error.
void MakeErrorVisible(kvrpcpb::UnsafeDestroyRangeResponse& response);
void MakeErrorVisible(kvrpcpb::GetLockWaitInfoResponse& response);

/// A response type for which MakeErrorVisible has an overload.
template <class Response>
concept HasOverlookedError = requires(Response response) {
  MakeErrorVisible(response);
};

}  // namespace orrery
