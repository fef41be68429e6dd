#pragma once

#include <google/protobuf/message.h>

#include <string>
#include <vector>

#include "api/keys.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/random.h"
#include "workloads/requests/message_filler.h"

namespace orrery::tikv_scene {

/// What consecutive requests have in common, so that they form a valid transaction.
struct RequestSubject {
  Keyspace keyspace;
  bool v2 = false;          ///< Required for any keyspace but the default one.
  std::vector<Bytes> keys;  ///< Without prefixes. The first is the primary.
  uint64_t start = 0;
  uint64_t for_update = 0;  ///< Zero: optimistic.
};

/// Fills any request of the protocol from the names of its fields: with values that are valid for a subject, or with
/// boundary values. Never names a key of another keyspace than the subject's. Does not suspend.
class RequestFiller final : public MessageFiller {
 public:
  struct Options {
    RequestSubject subject;
    KeyMode mode = KeyMode::kTransactional;
    bool for_pd = false;             ///< Keys are encoded as the placement driver expects them.
    kvrpcpb::Context context;        ///< Of the addressed region.
    std::vector<Bytes> region_keys;  ///< The subject's keys in that region; at least one.
    uint64_t now = 0;                ///< A fresh timestamp.
    Bytes coprocessor_plan;
    double boundary_chance = 0;  ///< For each field.
  };
  /// `random` outlives it.
  RequestFiller(Random& random, Options options) : random_(random), options_(std::move(options)) {}

  void Fill(google::protobuf::Message& request);

  /// The names under which requests hold back garbage collection.
  static std::vector<Bytes> ServiceNames();

 private:
  bool AtBoundary() { return random_.Chance(options_.boundary_chance); }
  void FillMessage(google::protobuf::Message& message, size_t index) override;
  void FillContext(google::protobuf::Message& message);
  size_t CountOf(const Field& field);
  std::optional<uint64_t> NumberOf(const Field& field, size_t index) override;
  uint64_t EnumOf(const Field& field);
  Bytes BytesOf(const Field& field, size_t index) override;
  Bytes KeyOf(const std::string& name, size_t index);
  Bytes Encoded(Keyspace keyspace, const Bytes& key) const;

  Random& random_;
  Options options_;
  std::string request_name_;
  bool reverse_ = false;
};

}  // namespace orrery::tikv_scene
