#include "server/tikv/visible_errors.h"

namespace orrery {
namespace {

template <class Response>
void CopyErrorToFirstPair(Response& response) {
  if (!response.has_error()) return;
  response.clear_pairs();
  *response.add_pairs()->mutable_error() = response.error();
}

template <class Response>
void MovePairErrorToRegion(google::protobuf::RepeatedPtrField<kvrpcpb::KvPair>& pairs, Response& response) {
  if (pairs.empty() || !pairs[0].has_error()) return;
  *response.mutable_region_error() = FinalRegionError(pairs[0].error().abort());
  pairs.Clear();
}

template <class Response>
void CopyRegionErrorToText(Response& response) {
  if (response.has_region_error()) response.set_error("not completed: " + response.region_error().message());
}

}  // namespace

errorpb::Error FinalRegionError(const std::string& why) {
  errorpb::Error error;
  error.set_message(why);
  error.mutable_raft_entry_too_large();
  return error;
}

void MakeErrorVisible(kvrpcpb::ScanResponse& response) {
  CopyErrorToFirstPair(response);
}

void MakeErrorVisible(kvrpcpb::BatchGetResponse& response) {
  CopyErrorToFirstPair(response);
}

void MakeErrorVisible(kvrpcpb::RawBatchGetResponse& response) {
  MovePairErrorToRegion(*response.mutable_pairs(), response);
}

void MakeErrorVisible(kvrpcpb::RawScanResponse& response) {
  MovePairErrorToRegion(*response.mutable_kvs(), response);
}

void MakeErrorVisible(kvrpcpb::RawBatchScanResponse& response) {
  MovePairErrorToRegion(*response.mutable_kvs(), response);
}

void MakeErrorVisible(kvrpcpb::RawChecksumResponse& response) {
  if (!response.error().empty()) *response.mutable_region_error() = FinalRegionError(response.error());
}

void MakeErrorVisible(kvrpcpb::CheckSecondaryLocksResponse& response) {
  if (response.has_error()) *response.mutable_region_error() = FinalRegionError(response.error().abort());
}

void MakeErrorVisible(kvrpcpb::UnsafeDestroyRangeResponse& response) {
  CopyRegionErrorToText(response);
}

void MakeErrorVisible(kvrpcpb::GetLockWaitInfoResponse& response) {
  CopyRegionErrorToText(response);
}

}  // namespace orrery
