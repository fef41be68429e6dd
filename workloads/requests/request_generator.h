#pragma once

#include <google/protobuf/message.h>

#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/bytes.h"
#include "runtime/base/random.h"
#include "workloads/boundaries.h"

namespace orrery {

/// The few keys and timestamps that the requests of one episode share, so that they interact.
struct RequestVocabulary {
  static constexpr size_t kTimestampsPerTransaction = 4;

  std::vector<Bytes> keys;           ///< Ordinary ones; at least one.
  std::vector<Bytes> boundary_keys;  ///< Empty, longest, too long and so on; at least one.
  Bytes begin;                       ///< All valid keys lie in [begin, end).
  Bytes end;
  std::vector<Bytes> boundary_begins;  ///< Other bounds of ranges; at least one of each.
  std::vector<Bytes> boundary_ends;
  /// Ascending, and used by nobody else. Each group of kTimestampsPerTransaction begins with a start timestamp. At
  /// least one group.
  std::vector<uint64_t> timestamps;
  std::vector<Bytes> families = {"default"};  ///< Raw column families; at least one.

  // The rest is for requests that no model judges.

  std::optional<kvrpcpb::Context> route = std::nullopt;  ///< The routing fields of every context.
  /// Other ordinary values for the fields of these names. For a list of messages, its length.
  std::map<std::string, std::vector<uint64_t>> numbers = {};
  std::map<std::string, std::vector<Bytes>> texts = {};
  /// Boundary values for all integers, whatever their role. With any, some contexts also get a write name.
  std::vector<uint64_t> boundary_numbers = {};
  bool forges = false;       ///< The routing fields take boundary values too, and any field may be absent.
  Probes* probes = nullptr;  ///< Counts the boundary values, if it is not null.
};

/// Fills any protobuf request by reflection. A field's name selects its role (key, bound, start timestamp, TTL), and
/// each field takes an ordinary value of that role or, in some requests, a boundary value: absent, empty, extreme or
/// inconsistent with the other fields. Fields of an unknown name take the values of their type. Fields are drawn in the
/// order of their declaration, depth first. Does not suspend.
class RequestGenerator {
 public:
  RequestGenerator(Random random, RequestVocabulary vocabulary);

  /// Requires: `request` is empty. Many keys and bounds are taken from `borders`, if there are any.
  /// `boundary_share` is the probability of a boundary value in each field; by default it is drawn.
  void Fill(google::protobuf::Message& request, std::span<const Bytes> borders = {},
            std::optional<double> boundary_share = std::nullopt);
  /// The current transaction has these keys, the primary first, and is pessimistic unless `for_update` is 0. Each later
  /// request is about all keys of the vocabulary.
  void Impose(std::vector<Bytes> keys, uint64_t for_update);
  /// Later requests are about the next transaction, or about any.
  void NextTransaction();
  void AnyTransaction();
  /// A timestamp that a store has chosen. Later requests may read and commit at it.
  void Learn(uint64_t timestamp);

  const RequestVocabulary& vocabulary() const { return vocabulary_; }
  /// Whether the latest request has a boundary value.
  bool has_boundary() const { return has_boundary_; }

  /// Whether Fill leaves that field unset in requests for a model.
  static bool Skips(const google::protobuf::FieldDescriptor& field);

 private:
  using Field = google::protobuf::FieldDescriptor;

  /// The values that the ordinary requests of one transaction share.
  struct Transaction {
    size_t position = 0;      ///< Of its start among the timestamps.
    std::vector<Bytes> keys;  ///< The first is the primary.
    uint64_t for_update = 0;
    bool pessimistic = false;
    uint64_t chosen_commit = 0;
  };

  bool AtBoundary();
  Boundaries boundaries() { return Boundaries(random_, vocabulary_.probes); }
  const Transaction& current() const { return transactions_[current_]; }
  uint64_t StartOf(const Transaction& transaction) const { return vocabulary_.timestamps[transaction.position]; }
  std::vector<Bytes> DrawKeys();

  /// `index`: the place of `message` in its list, which selects the key that it is about.
  void FillMessage(google::protobuf::Message& message, size_t index);
  size_t CountOf(const Field& field);
  uint64_t NumberOf(const Field& field, size_t index);
  bool FlagOf(std::string_view name);
  uint64_t EnumOf(const Field& field);
  uint64_t StartTimestamp(bool of_any);
  uint64_t TimestampOf(std::string_view name);
  /// One of the `span` timestamps that follow the current transaction's start, as far as there are any.
  uint64_t AfterStart(size_t span);
  uint64_t LockTtl();
  Bytes BytesOf(const Field& field, size_t index);
  Bytes KeyOf(std::string_view name, size_t index);
  Bytes BoundOf(bool lower);
  size_t ValueSize();
  Bytes ValueOf(std::string_view name);

  Random random_;
  RequestVocabulary vocabulary_;
  std::vector<Transaction> transactions_;
  size_t current_ = 0;
  bool is_imposed_ = false;
  std::vector<uint64_t> learned_;
  std::vector<Bytes> values_ = {""};  ///< All that were drawn.

  // Of the request that is being filled.
  double boundary_share_ = 0;
  bool has_boundary_ = false;
  bool reverse_ = false;
  bool locks_pessimistically_ = false;
  std::vector<Bytes> keys_;
  std::span<const Bytes> borders_;
  int depth_ = 0;  ///< How many messages are being filled, one within the other.
};

}  // namespace orrery
