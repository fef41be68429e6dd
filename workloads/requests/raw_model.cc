#include "workloads/requests/raw_model.h"

#include <algorithm>
#include <boost/crc.hpp>

#include "api/limits.h"
#include "runtime/base/assert.h"
#include "workloads/requests/request_generator.h"

namespace orrery {
namespace {

/// Room for the mode and keyspace of API V2, and for the zero byte with which a scan resumes.
constexpr size_t kRawBoundBytesMax = 4 + kKeyBytesMax + 1;
/// Where their time is not known, stores may disagree about it by this much.
constexpr uint64_t kTtlToleranceS = uint64_t{24} * 3600;

using Crc64Xz = boost::crc_optimal<64, 0x42F0E1EBA9EA3693, UINT64_MAX, UINT64_MAX, true, true>;

uint64_t SecondsRoundedUp(uint64_t ms) {
  return ms / 1000 + (ms % 1000 == 0 ? 0 : 1);
}

/// A key that is present has a second left at least.
uint64_t SecondsLeft(uint64_t expires_s, uint64_t now_ms) {
  return expires_s - std::min(expires_s - 1, SecondsRoundedUp(now_ms));
}

void SetRawPair(const Bytes& key, const Bytes& value, bool key_only, kvrpcpb::KvPair& pair) {
  pair.set_key(key);
  if (!key_only) pair.set_value(value);
}

}  // namespace

void RawModel::RemoveExpired(const RequestTime& time) {
  const auto is_over = [&time](const auto& pair) {
    return pair.second.latest_s != 0 && pair.second.latest_s <= time.reached_ms / 1000;
  };
  std::erase_if(entries_, is_over);
  for (auto& [family, entries] : others_) std::erase_if(entries, is_over);
}

std::vector<RawModel> RawModel::AfterOneExpiry(const RequestTime& time) const {
  const auto may_be_over = [&time](const Entry& entry) {
    return entry.earliest_s != 0 && entry.earliest_s <= time.latest_ms / 1000;
  };
  std::vector<RawModel> models;
  for (const auto& [key, entry] : entries_) {
    if (may_be_over(entry)) models.emplace_back(*this).entries_.erase(key);
  }
  for (const auto& [family, entries] : others_) {
    for (const auto& [key, entry] : entries) {
      if (may_be_over(entry)) models.emplace_back(*this).others_.at(family).erase(key);
    }
  }
  return models;
}

Status RawModel::Apply(StoreMethod method, const ModelCall& call, std::optional<RequestTime> time) {
  time_ = time;
  const google::protobuf::FieldDescriptor* const field = call.request.GetDescriptor()->FindFieldByName("cf");
  const Bytes family = field == nullptr ? "" : call.request.GetReflection()->GetString(call.request, field);
  if (family.empty() || family == "default") return Dispatch(method, call);
  const auto other = others_.find(family);
  if (other == others_.end()) return ModelRejects();
  entries_.swap(other->second);
  Status applied = Dispatch(method, call);
  entries_.swap(other->second);
  return applied;
}

Status RawModel::Dispatch(StoreMethod method, const ModelCall& call) {
  switch (method) {
    case StoreMethod::kRawGet: return call.To(*this, &RawModel::Get);
    case StoreMethod::kRawBatchGet: return call.To(*this, &RawModel::BatchGet);
    case StoreMethod::kRawGetKeyTtl: return call.To(*this, &RawModel::GetKeyTtl);
    case StoreMethod::kRawScan: return call.To(*this, &RawModel::Scan);
    case StoreMethod::kRawBatchScan: return call.To(*this, &RawModel::BatchScan);
    case StoreMethod::kRawChecksum: return call.To(*this, &RawModel::Checksum);
    case StoreMethod::kRawPut: return call.To(*this, &RawModel::Put);
    case StoreMethod::kRawBatchPut: return call.To(*this, &RawModel::BatchPut);
    case StoreMethod::kRawDelete: return call.To(*this, &RawModel::Delete);
    case StoreMethod::kRawBatchDelete: return call.To(*this, &RawModel::BatchDelete);
    case StoreMethod::kRawDeleteRange: return call.To(*this, &RawModel::DeleteRange);
    case StoreMethod::kRawCompareAndSwap: return call.To(*this, &RawModel::CompareAndSwap);
    case StoreMethod::kRawMutate: return call.To(*this, &RawModel::Mutate);
    default: ORRERY_UNREACHABLE(MethodName(method));
  }
}

Status RawModel::CheckKey(const Bytes& key) const {
  return RejectUnless(key.starts_with(front_) && key.size() > front_.size() &&
                      key.size() <= front_.size() + kKeyBytesMax);
}

Status RawModel::Store(const Bytes& key, const Bytes& value, uint64_t ttl_s) {
  ORRERY_RETURN_IF_ERROR(CheckKey(key));
  ORRERY_RETURN_IF_ERROR(RejectUnless(ttl_s <= kRawTtlMaxS && value.size() <= kValueBytesMax));
  Entry& entry = entries_[key] = {.value = value, .ttl_s = ttl_s};
  if (ttl_s == 0 || !time_) return Status::Ok();
  entry.earliest_s = SecondsRoundedUp(time_->earliest_ms) + ttl_s;
  entry.latest_s = SecondsRoundedUp(time_->latest_ms) + ttl_s;
  return Status::Ok();
}

Status RawModel::CheckBatch(const Bytes& key, const Bytes& value, int rows, size_t& bytes) const {
  bytes += key.size() - front_.size() + value.size();
  return RejectUnless(value.size() <= kValueBytesMax && (rows == 1 || bytes <= kBatchBytesMax));
}

Status RawModel::Erase(const Bytes& key) {
  entries_.erase(key);
  return CheckKey(key);
}

Result<RawModel::Pairs> RawModel::PairsIn(const Bytes& start, const Bytes& end, bool reverse) const {
  const Bytes& lower = reverse ? end : start;
  const Bytes& upper = reverse ? start : end;
  if (!lower.starts_with(front_) || std::max(lower.size(), upper.size()) > kRawBoundBytesMax) return ModelRejects();
  Pairs pairs;
  for (const auto& [key, entry] : entries_) {
    if (key >= lower && (upper.empty() || key < upper)) pairs.emplace_back(key, entry.value);
  }
  if (reverse) std::reverse(pairs.begin(), pairs.end());
  return pairs;
}

Status RawModel::Get(const kvrpcpb::RawGetRequest& request, kvrpcpb::RawGetResponse& response) {
  const auto entry = entries_.find(request.key());
  response.set_not_found(entry == entries_.end());
  if (entry != entries_.end()) response.set_value(entry->second.value);
  return CheckKey(request.key());
}

Status RawModel::BatchGet(const kvrpcpb::RawBatchGetRequest& request, kvrpcpb::RawBatchGetResponse& response) {
  for (const Bytes& key : request.keys()) {
    ORRERY_RETURN_IF_ERROR(CheckKey(key));
    if (entries_.contains(key)) SetRawPair(key, entries_.at(key).value, false, *response.add_pairs());
  }
  return Status::Ok();
}

Status RawModel::GetKeyTtl(const kvrpcpb::RawGetKeyTTLRequest& request, const kvrpcpb::RawGetKeyTTLResponse& seen,
                           kvrpcpb::RawGetKeyTTLResponse& response) {
  const auto entry = entries_.find(request.key());
  response.set_not_found(entry == entries_.end());
  const uint64_t ttl_s = entry == entries_.end() ? 0 : entry->second.ttl_s;
  if (ttl_s != 0 && time_) {
    const uint64_t least = SecondsLeft(entry->second.earliest_s, time_->latest_ms);
    const uint64_t most = SecondsLeft(entry->second.latest_s, time_->earliest_ms);
    response.set_ttl(std::max(least, std::min(seen.ttl(), most)));
    return CheckKey(request.key());
  }
  const bool near = ttl_s != 0 && std::max(ttl_s, seen.ttl()) - std::min(ttl_s, seen.ttl()) <= kTtlToleranceS;
  response.set_ttl(near ? seen.ttl() : ttl_s);
  return CheckKey(request.key());
}

Status RawModel::Scan(const kvrpcpb::RawScanRequest& request, kvrpcpb::RawScanResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const Pairs pairs, PairsIn(request.start_key(), request.end_key(), request.reverse()));
  size_t bytes = 0;
  for (size_t i = 0; i < pairs.size() && i < request.limit(); ++i) {
    if (request.bytes_max() != 0 && bytes >= request.bytes_max()) break;
    kvrpcpb::KvPair& pair = *response.add_kvs();
    SetRawPair(pairs[i].first, pairs[i].second, request.key_only(), pair);
    bytes += pair.key().size() + pair.value().size();
  }
  response.set_more(static_cast<size_t>(response.kvs_size()) < pairs.size());
  return Status::Ok();
}

Status RawModel::BatchScan(const kvrpcpb::RawBatchScanRequest& request, kvrpcpb::RawBatchScanResponse& response) {
  for (const kvrpcpb::KeyRange& range : request.ranges()) {
    ORRERY_ASSIGN_OR_RETURN(const Pairs pairs, PairsIn(range.start_key(), range.end_key(), request.reverse()));
    for (size_t i = 0; i < pairs.size() && i < request.each_limit(); ++i) {
      SetRawPair(pairs[i].first, pairs[i].second, request.key_only(), *response.add_kvs());
    }
  }
  return Status::Ok();
}

Status RawModel::Checksum(const kvrpcpb::RawChecksumRequest& request, kvrpcpb::RawChecksumResponse& response) {
  for (const kvrpcpb::KeyRange& range : request.ranges()) {
    ORRERY_ASSIGN_OR_RETURN(const Pairs pairs, PairsIn(range.start_key(), range.end_key(), false));
    for (const auto& [key, value] : pairs) {
      const Bytes summed = key.substr(front_.size()) + value;
      Crc64Xz crc;
      crc.process_bytes(summed.data(), summed.size());
      response.set_checksum(response.checksum() ^ crc.checksum());
      response.set_total_kvs(response.total_kvs() + 1);
      response.set_total_bytes(response.total_bytes() + summed.size());
    }
  }
  return Status::Ok();
}

Status RawModel::Put(const kvrpcpb::RawPutRequest& request, kvrpcpb::RawPutResponse& /*response*/) {
  return Store(request.key(), request.value(), request.ttl());
}

/// There is no TTL, one for all pairs, or one for each.
Status RawModel::BatchPut(const kvrpcpb::RawBatchPutRequest& request, kvrpcpb::RawBatchPutResponse& /*response*/) {
  const int ttls = request.ttls_size();
  ORRERY_RETURN_IF_ERROR(RejectUnless(ttls <= 1 || ttls == request.pairs_size()));
  size_t bytes = 0;
  for (int i = 0; i < request.pairs_size(); ++i) {
    const uint64_t ttl_s = ttls == 0 ? 0 : request.ttls(std::min(i, ttls - 1));
    ORRERY_RETURN_IF_ERROR(Store(request.pairs(i).key(), request.pairs(i).value(), ttl_s));
    ORRERY_RETURN_IF_ERROR(CheckBatch(request.pairs(i).key(), request.pairs(i).value(), i + 1, bytes));
  }
  return Status::Ok();
}

Status RawModel::Delete(const kvrpcpb::RawDeleteRequest& request, kvrpcpb::RawDeleteResponse& /*response*/) {
  return Erase(request.key());
}

Status RawModel::BatchDelete(const kvrpcpb::RawBatchDeleteRequest& request,
                             kvrpcpb::RawBatchDeleteResponse& /*response*/) {
  for (const Bytes& key : request.keys()) ORRERY_RETURN_IF_ERROR(Erase(key));
  return Status::Ok();
}

Status RawModel::DeleteRange(const kvrpcpb::RawDeleteRangeRequest& request,
                             kvrpcpb::RawDeleteRangeResponse& /*response*/) {
  ORRERY_ASSIGN_OR_RETURN(const Pairs pairs, PairsIn(request.start_key(), request.end_key(), false));
  for (const auto& [key, value] : pairs) entries_.erase(key);
  return Status::Ok();
}

Status RawModel::CompareAndSwap(const kvrpcpb::RawCASRequest& request, kvrpcpb::RawCASResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckKey(request.key()));
  ORRERY_RETURN_IF_ERROR(RejectUnless(request.delete_() || request.ttl() <= kRawTtlMaxS));
  ORRERY_RETURN_IF_ERROR(RejectUnless(request.value().size() <= kValueBytesMax));
  const auto entry = entries_.find(request.key());
  const bool exists = entry != entries_.end();
  response.set_previous_not_exist(!exists);
  if (exists) response.set_previous_value(entry->second.value);
  response.set_succeed(request.previous_not_exist() ? !exists
                                                    : exists && entry->second.value == request.previous_value());
  if (!response.succeed()) return Status::Ok();
  return request.delete_() ? Erase(request.key()) : Store(request.key(), request.value(), request.ttl());
}

Status RawModel::Mutate(const kvrpcpb::PrewriteRequest& request, kvrpcpb::RawBatchPutResponse& /*response*/) {
  size_t bytes = 0;
  int rows = 0;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    const bool puts = mutation.op() == kvrpcpb::Put;
    ORRERY_RETURN_IF_ERROR(RejectUnless(puts || mutation.op() == kvrpcpb::Del));
    ORRERY_RETURN_IF_ERROR(puts ? Store(mutation.key(), mutation.value(), 0) : Erase(mutation.key()));
    ORRERY_RETURN_IF_ERROR(CheckBatch(mutation.key(), mutation.value(), ++rows, bytes));
  }
  return Status::Ok();
}

}  // namespace orrery
