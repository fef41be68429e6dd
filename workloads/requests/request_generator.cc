#include "workloads/requests/request_generator.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <array>

#include "api/timestamp.h"
#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// The share of a request's fields that take a boundary value. Most requests have none, so that state builds up.
constexpr double kBoundaryShares[] = {0, 0, 0, 0.05, 0.05, 0.3};
/// Values of up to 255 bytes are stored inside their lock or commit record.
constexpr size_t kInlineValueBytesMax = 255;
constexpr size_t kGeneratedTextBytesMax = 300;
/// Longer than any run, whatever its clocks do.
constexpr uint64_t kLastingTtlS = uint64_t{30} * 24 * 3600;
/// Some messages can contain themselves.
constexpr int kNestedMessagesMax = 5;

bool NameIsOneOf(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, name) != names.end();
}

}  // namespace

RequestGenerator::RequestGenerator(Random random, RequestVocabulary vocabulary)
    : random_(random), vocabulary_(std::move(vocabulary)) {
  for (size_t at = 0; at < vocabulary_.timestamps.size(); at += RequestVocabulary::kTimestampsPerTransaction) {
    Transaction& transaction = transactions_.emplace_back(Transaction{.position = at, .keys = DrawKeys()});
    transaction.for_update = vocabulary_.timestamps.at(at + random_.Below(2));
    transaction.pessimistic = random_.Chance(0.4);
  }
  ORRERY_ASSERT(!transactions_.empty());
}

bool RequestGenerator::Skips(const Field& field) {
  if (field.containing_type() != kvrpcpb::Context::descriptor()) return field.name() == "error";
  // A write name needs a session, which the client library manages.
  return NameIsOneOf(field.name(), {"region_id", "region_epoch", "peer", "cluster_id", "api_version", "keyspace_id",
                                    "request_source", "write_name"});
}

bool RequestGenerator::AtBoundary() {
  const bool at_boundary = random_.Chance(boundary_share_);
  has_boundary_ |= at_boundary;
  return at_boundary;
}

void RequestGenerator::NextTransaction() {
  current_ = (current_ + 1) % transactions_.size();
}

void RequestGenerator::AnyTransaction() {
  current_ = random_.Below(transactions_.size());
}

void RequestGenerator::Impose(std::vector<Bytes> keys, uint64_t for_update) {
  Transaction& transaction = transactions_[current_];
  transaction.keys = std::move(keys);
  transaction.for_update = for_update;
  transaction.pessimistic = for_update != 0;
  is_imposed_ = true;
}

void RequestGenerator::Learn(uint64_t timestamp) {
  if (timestamp == 0) return;
  learned_.push_back(timestamp);
  transactions_[current_].chosen_commit = timestamp;
}

/// One to three different keys, in any order.
std::vector<Bytes> RequestGenerator::DrawKeys() {
  std::vector<Bytes> keys;
  for (uint64_t draws = 1 + random_.Below(3); draws > 0; --draws) {
    Bytes key = DrawOneOf(random_, vocabulary_.keys);
    if (std::ranges::find(keys, key) == keys.end()) keys.push_back(std::move(key));
  }
  return keys;
}

void RequestGenerator::Fill(google::protobuf::Message& request, std::span<const Bytes> borders,
                            std::optional<double> boundary_share) {
  boundary_share_ = boundary_share ? *boundary_share : DrawOneOf(random_, kBoundaryShares);
  has_boundary_ = false;
  reverse_ = false;
  locks_pessimistically_ = false;
  keys_ = is_imposed_ ? vocabulary_.keys : random_.Chance(0.7) ? current().keys : DrawKeys();
  borders_ = borders;
  FillMessage(request, 0);
}

void RequestGenerator::FillMessage(google::protobuf::Message& message, size_t index) {
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  const google::protobuf::Reflection& fields = *message.GetReflection();
  if (type.FindFieldByName("reverse") != nullptr) reverse_ = random_.Chance(0.5);
  locks_pessimistically_ |= &type == kvrpcpb::PessimisticLockRequest::descriptor();
  if (vocabulary_.route && &type == kvrpcpb::Context::descriptor()) message.CopyFrom(*vocabulary_.route);
  const uint64_t alternative = random_.NextU64();
  google::protobuf::UnknownFieldSet scalars;  // The wire format is the same for numbers of all types.
  ++depth_;
  for (int i = 0; i < type.field_count(); ++i) {
    const Field& field = *type.field(i);
    const google::protobuf::OneofDescriptor* oneof = field.real_containing_oneof();
    if (oneof != nullptr && &field != oneof->field(static_cast<int>(alternative % oneof->field_count()))) continue;
    for (size_t n = 0, count = CountOf(field); n < count; ++n) {
      if (field.cpp_type() == Field::CPPTYPE_MESSAGE) {
        FillMessage(
            field.is_repeated() ? *fields.AddMessage(&message, &field) : *fields.MutableMessage(&message, &field), n);
      } else if (field.cpp_type() == Field::CPPTYPE_STRING) {
        scalars.AddLengthDelimited(field.number(), BytesOf(field, index + n));
      } else {
        scalars.AddVarint(field.number(), NumberOf(field, index + n));
      }
    }
  }
  --depth_;
  Bytes wire;
  const bool merged = scalars.SerializeToString(&wire) && message.MergeFromString(wire);
  ORRERY_ASSERT_THAT(merged, type.full_name());
}

/// A list that is longer than the request's keys repeats a key.
size_t RequestGenerator::CountOf(const Field& field) {
  const std::string& name = field.name();
  if (field.message_type() != nullptr && depth_ == kNestedMessagesMax) return 0;
  if (Skips(field)) {
    const bool may_be_forged = vocabulary_.forges || (name == "write_name" && !vocabulary_.boundary_numbers.empty());
    return may_be_forged && AtBoundary() ? 1 : 0;
  }
  if (!field.is_repeated()) return vocabulary_.forges && AtBoundary() ? 0 : 1;
  if (AtBoundary()) return random_.Below(6);
  if (const auto named = vocabulary_.numbers.find(name);
      named != vocabulary_.numbers.end() && field.message_type() != nullptr) {
    return DrawOneOf(random_, named->second);
  }
  if (NameIsOneOf(name, {"resolved_locks", "committed_locks", "for_update_ts_constraints"})) {
    return random_.Chance(0.25) ? 1 : 0;
  }
  if (name == "txn_infos") return DrawNumberOf(random_, {0, 0, 1, 2, 3});
  if (name == "ranges") return 1 + random_.Below(2);
  if (name == "ttls") return DrawNumberOf(random_, {0, 1, keys_.size()});
  if (name == "secondaries") return current().keys.size() - 1;
  const bool may_mean_region =
      NameIsOneOf(field.containing_type()->name(), {"ResolveLockRequest", "PessimisticRollbackRequest"});
  return may_mean_region && random_.Chance(0.4) ? 0 : keys_.size();
}

uint64_t RequestGenerator::NumberOf(const Field& field, size_t index) {
  const std::string& name = field.name();
  if (const auto named = vocabulary_.numbers.find(name); named != vocabulary_.numbers.end() && !AtBoundary()) {
    return DrawOneOf(random_, named->second);
  }
  if (field.cpp_type() == Field::CPPTYPE_ENUM) return EnumOf(field);
  if (field.cpp_type() == Field::CPPTYPE_BOOL) return FlagOf(name) ? 1 : 0;
  if (!vocabulary_.boundary_numbers.empty() && AtBoundary()) return DrawOneOf(random_, vocabulary_.boundary_numbers);
  if (NameIsOneOf(name, {"start_version", "start_ts", "lock_ts"})) return StartTimestamp(false);
  if (NameIsOneOf(name, {"txn", "resolved_locks", "committed_locks"})) return StartTimestamp(index > 0);
  if (name.ends_with("version") || name.ends_with("_ts") || name == "status") return TimestampOf(name);
  if (name.ends_with("lock_ttl")) return LockTtl();
  if (NameIsOneOf(name, {"ttl", "ttls"})) {
    // Short ones are left to the vocabulary, because the model may not know the time.
    if (AtBoundary()) return boundaries().Number<uint64_t>(kLastingTtlS, UINT64_MAX, kRawTtlMaxS);
    return DrawNumberOf(random_, {0, kLastingTtlS, 2 * kLastingTtlS});
  }
  // These two are the exception: a time limit of 1 ms would fail every attempt, and most waits for a lock take 1 s.
  if (name == "max_execution_duration_ms") return random_.Chance(0.5) ? 0 : boundaries().Number<uint64_t>(60'000);
  if (name == "wait_timeout" && (!AtBoundary() || random_.Chance(0.8))) return DrawNumberOf(random_, {UINT64_MAX, 1});
  if (AtBoundary()) return boundaries().Number<uint64_t>();
  if (name == "index") return random_.Below(keys_.size());
  if (name.ends_with("limit")) return DrawNumberOf(random_, {1, 2, 3, 100, 100});
  if (name.find("bytes") != std::string::npos) return random_.Chance(0.4) ? 0 : ValueSize();
  return random_.Below(4);
}

bool RequestGenerator::FlagOf(std::string_view name) {
  if (name == "reverse") return reverse_;
  const bool seldom = NameIsOneOf(name, {"skip_constraint_check", "try_one_pc", "replica_read", "stale_read"});
  return random_.Chance(seldom ? 0.15 : 0.35);
}

uint64_t RequestGenerator::EnumOf(const Field& field) {
  const std::string& name = field.name();
  const auto values = static_cast<uint64_t>(field.enum_type()->value_count());
  if (AtBoundary()) return random_.Below(values + 1);
  if (name == "isolation_level") return random_.Chance(0.2) ? kvrpcpb::RC : kvrpcpb::SI;
  if (name == "assertion" && random_.Chance(0.7)) return kvrpcpb::None;
  if (name != "op") return random_.Below(values);
  if (locks_pessimistically_) return kvrpcpb::PessimisticLock;
  if (random_.Chance(0.6)) return random_.Chance(0.75) ? kvrpcpb::Put : kvrpcpb::Del;
  return DrawOneOf(random_, std::array{kvrpcpb::Put, kvrpcpb::Lock, kvrpcpb::Insert, kvrpcpb::CheckNotExists});
}

/// Never a valid timestamp that somebody else may have started at: requests can end a transaction in a whole region.
uint64_t RequestGenerator::StartTimestamp(bool of_any) {
  const bool at_boundary = AtBoundary();
  if (at_boundary && random_.Chance(0.5)) return boundaries().TimestampBeside(0);
  return StartOf(at_boundary || of_any ? transactions_[random_.Below(transactions_.size())] : current());
}

uint64_t RequestGenerator::AfterStart(size_t span) {
  const size_t position = current().position + 1 + random_.Below(span);
  return vocabulary_.timestamps[std::min(position, vocabulary_.timestamps.size() - 1)];
}

uint64_t RequestGenerator::TimestampOf(std::string_view name) {
  // A commit may fall on the start of the next transaction, or behind it.
  constexpr size_t kCommitSpan = RequestVocabulary::kTimestampsPerTransaction + 1;
  const uint64_t start = StartOf(current());
  if (AtBoundary()) {
    if (random_.Chance(0.5)) return DrawOneOf(random_, vocabulary_.timestamps);
    return boundaries().TimestampBeside(start);
  }
  if (name.ends_with("for_update_ts")) {
    if (random_.Chance(0.15)) return AfterStart(kCommitSpan);
    return current().pessimistic || locks_pessimistically_ ? current().for_update : 0;
  }
  if (name == "min_commit_ts") return random_.Chance(0.3) ? 0 : AfterStart(2);
  if (name == "max_commit_ts") return random_.Chance(0.7) ? 0 : AfterStart(kCommitSpan);
  if (name == "commit_version" || name == "status") {
    if (random_.Chance(name == "status" ? 0.4 : 0.15)) return 0;
    return current().chosen_commit != 0 && random_.Chance(0.8) ? current().chosen_commit : AfterStart(kCommitSpan);
  }
  if (!learned_.empty() && random_.Chance(0.3)) {
    const uint64_t chosen = DrawOneOf(random_, learned_);
    return chosen - random_.Below(2);
  }
  if (random_.Chance(0.25)) return DrawNumberOf(random_, {vocabulary_.timestamps.back(), UINT64_MAX});
  return random_.Chance(0.6) ? AfterStart(2 * kCommitSpan) : DrawOneOf(random_, vocabulary_.timestamps);
}

/// In milliseconds: mostly such that the lock just expires within the episode's timestamps, or just does not.
uint64_t RequestGenerator::LockTtl() {
  if (AtBoundary()) return boundaries().Number<uint64_t>();
  const uint64_t age = PhysicalMs(Timestamp(vocabulary_.timestamps.back())) - PhysicalMs(Timestamp(StartOf(current())));
  return DrawNumberOf(random_, {std::max<uint64_t>(age, 1) - 1, age, 3000});
}

Bytes RequestGenerator::BytesOf(const Field& field, size_t index) {
  const std::string& name = field.name();
  if (const auto named = vocabulary_.texts.find(name); named != vocabulary_.texts.end() && !AtBoundary()) {
    return DrawOneOf(random_, named->second);
  }
  if (field.type() == Field::TYPE_STRING && name != "cf")
    return AtBoundary() ? boundaries().Name(kGeneratedTextBytesMax) : "";
  if (name.ends_with("value")) return ValueOf(name);
  if (NameIsOneOf(name, {"start_key", "start", "begin"})) return BoundOf(!reverse_);
  if (NameIsOneOf(name, {"end_key", "end", "range_end"})) return BoundOf(reverse_);
  if (name.ends_with("key") || name.ends_with("keys") || NameIsOneOf(name, {"primary_lock", "secondaries"})) {
    return KeyOf(name, index);
  }
  if (!AtBoundary()) return name == "cf" && random_.Chance(0.5) ? DrawOneOf(random_, vocabulary_.families) : "";
  if (name == "cf" && random_.Chance(0.3)) return "raft";  // It exists, but not for clients.
  return field.type() == Field::TYPE_STRING ? boundaries().Name(kGeneratedTextBytesMax)
                                            : boundaries().Text(kGeneratedTextBytesMax);
}

Bytes RequestGenerator::KeyOf(std::string_view name, size_t index) {
  if (!borders_.empty() && random_.Chance(0.4)) return DrawOneOf(random_, borders_);
  if (AtBoundary()) return DrawOneOf(random_, random_.Chance(0.5) ? vocabulary_.boundary_keys : vocabulary_.keys);
  const std::vector<Bytes>& all = current().keys;
  if (name.starts_with("primary")) return all.front();
  return name == "secondaries" ? all[(index + 1) % all.size()] : keys_[index % keys_.size()];
}

Bytes RequestGenerator::BoundOf(bool lower) {
  if (!borders_.empty() && random_.Chance(lower ? 0.3 : 0.7)) return DrawOneOf(random_, borders_);
  if (AtBoundary() || random_.Chance(0.2)) {
    return DrawOneOf(random_, lower ? vocabulary_.boundary_begins : vocabulary_.boundary_ends);
  }
  if (random_.Chance(0.6)) return lower ? vocabulary_.begin : vocabulary_.end;
  const Bytes key = DrawOneOf(random_, vocabulary_.keys);
  return random_.Chance(0.3) ? key + '\0' : key;
}

size_t RequestGenerator::ValueSize() {
  return random_.Chance(0.35) ? 8 : boundaries().Number<size_t>(0, kGeneratedTextBytesMax, kInlineValueBytesMax);
}

/// Values that are not empty differ from each other, as far as their size allows.
Bytes RequestGenerator::ValueOf(std::string_view name) {
  if (name == "previous_value") return DrawOneOf(random_, values_);
  Bytes value(1, static_cast<char>('0' + values_.size()));
  value.resize(ValueSize(), '.');
  return values_.emplace_back(std::move(value));
}

}  // namespace orrery
