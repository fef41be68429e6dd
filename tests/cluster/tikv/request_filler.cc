#include "tests/cluster/tikv/request_filler.h"

#include <array>

#include "api/limits.h"
#include "api/timestamp.h"
#include "server/store/txn/messages.h"

namespace orrery::tikv_scene {
namespace {

constexpr uint64_t kTimestampsPerSecond = MakeTimestamp(1000, 0).value();

}  // namespace

std::vector<Bytes> RequestFiller::ServiceNames() {
  return {"backup", "gc_worker", "\xff\xfe\"\n", Bytes(1, '\0'), Bytes(256, 'n')};
}

void RequestFiller::Fill(google::protobuf::Message& request) {
  request_name_ = request.GetDescriptor()->name();
  reverse_ = request.GetDescriptor()->FindFieldByName("reverse") != nullptr && random_.Chance(0.5);
  FillMessage(request, 0);
}

/// `index`: the place of `message` in its list, which selects the key that it is about.
void RequestFiller::FillMessage(google::protobuf::Message& message, size_t index) {
  if (message.GetDescriptor() == kvrpcpb::Context::descriptor()) return FillContext(message);
  FillFields(message, index, [this](const Field& field) { return CountOf(field); });
}

void RequestFiller::FillContext(google::protobuf::Message& message) {
  kvrpcpb::Context context = options_.context;
  context.set_api_version(options_.subject.v2 ? kvrpcpb::V2 : kvrpcpb::V1);
  context.set_keyspace_id(options_.subject.keyspace.id);
  if (AtBoundary()) context.set_isolation_level(DrawOneOf(random_, std::array{kvrpcpb::RC, kvrpcpb::RCCheckTS}));
  if (AtBoundary()) context.set_max_execution_duration_ms(DrawOneOf(random_, std::array<uint64_t, 2>{1, UINT64_MAX}));
  if (AtBoundary()) context.add_resolved_locks(options_.subject.start);
  if (AtBoundary()) context.add_committed_locks(options_.subject.start);
  if (AtBoundary()) context.set_resource_group_tag("\xff");
  if (AtBoundary()) FillMessage(*context.mutable_write_name(), 0);
  message.CopyFrom(context);
}

/// Lists longer than the subject's keys repeat a key.
size_t RequestFiller::CountOf(const Field& field) {
  const std::string& name = field.name();
  if (name == "error") return 0;
  if (name == "request_txn") return random_.Chance(0.1) ? 1 : 0;  // Else the nesting would not end.
  if (field.real_containing_oneof() != nullptr) return random_.Below(2);
  if (!field.is_repeated()) return 1;
  if (AtBoundary()) return random_.Below(6);
  if (NameIsOneOf(name, {"txn_infos", "for_update_ts_constraints"})) return random_.Below(2);
  if (NameIsOneOf(name, {"ranges", "split_keys", "regions"})) return 1;
  if (name == "table_regions") return 0;
  if (request_name_ == "ResolveLockRequest" && random_.Chance(0.5)) return 0;  // The whole region.
  return name == "secondaries" ? options_.subject.keys.size() - 1 : options_.region_keys.size();
}

std::optional<uint64_t> RequestFiller::NumberOf(const Field& field, size_t /*index*/) {
  const std::string& name = field.name();
  const uint64_t start = options_.subject.start;
  const uint64_t now = options_.now;
  if (field.cpp_type() == Field::CPPTYPE_ENUM) return EnumOf(field);
  if (name == "reverse") return reverse_ != AtBoundary() ? 1 : 0;
  if (field.cpp_type() == Field::CPPTYPE_BOOL) return random_.Chance(0.3) ? 1 : 0;
  if (AtBoundary()) {
    return DrawOneOf(
        random_, std::to_array<uint64_t>({0, 1, 1000, kLogicalMax + 1, INT32_MAX, UINT32_MAX, INT64_MAX / 1000 - 1,
                                          INT64_MAX, uint64_t{1} << 63, UINT64_MAX - 1, UINT64_MAX, start - 1, start,
                                          start + 1, now + kTimestampsPerSecond}));
  }
  if (NameIsOneOf(name, {"start_version", "start_ts", "lock_ts", "txn"})) return start;
  if (name.ends_with("for_update_ts")) return options_.subject.for_update;
  if (name == "min_commit_ts") return start + 1;
  if (NameIsOneOf(name, {"cluster_id", "max_commit_ts", "index", "bytes_max", "lease"})) return 0;
  if (NameIsOneOf(name, {"safe_point", "target"}))
    return now - DrawOneOf(random_, std::array{5, 3600}) * kTimestampsPerSecond;
  if (name.ends_with("version") || name.ends_with("_ts") || name == "status")
    return DrawOneOf(random_, std::array{now, now, start + 1});
  if (name.ends_with("lock_ttl")) return DrawOneOf(random_, std::array<uint64_t, 3>{0, 3000, UINT64_MAX});
  if (NameIsOneOf(name, {"region_id", "regions_id", "ids"})) return options_.context.region_id();
  return name == "tp" ? 103 : 1 + random_.Below(3);
}

uint64_t RequestFiller::EnumOf(const Field& field) {
  const auto values = static_cast<uint64_t>(field.enum_type()->value_count());
  if (AtBoundary()) return random_.Below(values + 1);
  if (field.name() == "assertion") return kvrpcpb::None;
  if (field.name() != "op") return random_.Below(values);
  if (request_name_ == "PessimisticLockRequest") return kvrpcpb::PessimisticLock;
  return DrawOneOf(random_, std::array{kvrpcpb::Put, kvrpcpb::Put, kvrpcpb::Del, kvrpcpb::Lock});
}

Bytes RequestFiller::BytesOf(const Field& field, size_t index) {
  const std::string& name = field.name();
  if (field.type() == Field::TYPE_STRING) return "";
  if (name.ends_with("value")) return Bytes(DrawOneOf(random_, std::array<size_t, 5>{0, 1, 255, 256, 3000}), '\xff');
  if (name.find("key") != std::string::npos || NameIsOneOf(name, {"primary_lock", "secondaries", "start", "end"})) {
    return KeyOf(name, index);
  }
  if (AtBoundary()) return DrawOneOf(random_, std::array<Bytes, 3>{"", "\xff\xfe\"\n", Bytes(257, '\x80')});
  if (name.ends_with("_id")) return DrawOneOf(random_, ServiceNames());
  if (name == "data") return options_.coprocessor_plan;
  if (name == "resource_group_name") return "default";
  return name == "name" ? "DEFAULT" : "";
}

Bytes RequestFiller::KeyOf(const std::string& name, size_t index) {
  const RequestSubject& subject = options_.subject;
  const Bytes& key = options_.region_keys[index % options_.region_keys.size()];
  const size_t longest = options_.mode == KeyMode::kRaw ? kKeyBytesMax : kTxnKeyBytesMax;
  if (AtBoundary()) {
    return DrawOneOf(random_,
                     std::array{Bytes(), Encoded(subject.keyspace, ""), Encoded(subject.keyspace, key) + '\x80',
                                Encoded(subject.keyspace, Bytes(longest, '\xff')),
                                Encoded(subject.keyspace, Bytes(longest + 1, '\xff'))});
  }
  if (name.starts_with("primary")) return Encoded(subject.keyspace, subject.keys.front());
  if (name == "secondaries") return Encoded(subject.keyspace, subject.keys[(index + 1) % subject.keys.size()]);
  if (!name.starts_with(reverse_ ? "start" : "end")) return Encoded(subject.keyspace, key);
  if (random_.Chance(0.5)) return Encoded(subject.keyspace, key + '\0');
  return subject.v2 ? Encoded(Keyspace{subject.keyspace.id + 1}, "") : Bytes();  // To the end of the keyspace.
}

Bytes RequestFiller::Encoded(Keyspace keyspace, const Bytes& key) const {
  const Bytes plain = options_.subject.v2 ? PlainKey(options_.mode, keyspace, key) : key;
  const bool encoded = options_.for_pd && (options_.subject.v2 || options_.mode == KeyMode::kTransactional);
  return encoded ? Memcomparable(plain) : plain;
}

}  // namespace orrery::tikv_scene
