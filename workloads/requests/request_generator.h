#pragma once

#include <google/protobuf/message.h>

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/random.h"
#include "workloads/requests/message_filler.h"

namespace orrery {

/// No placement driver has issued this timestamp, or any above it.
inline constexpr uint64_t kUnissuedTimestamp = uint64_t{1} << 62;
/// The longest TTL of a raw key, in seconds.
inline constexpr uint64_t kRawTtlMaxS = uint64_t{100} * 366 * 24 * 3600;

/// The few keys and timestamps that the requests of one episode share, so that they meet.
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
};

/// Fills any protobuf request by reflection. A field's name selects its role (key, bound, start timestamp, TTL), and
/// each field takes an ordinary value of that role or, in some requests, a boundary value: absent, empty, extreme or
/// inconsistent with the other fields. Fields of an unknown name take the values of their type. The routing fields of a
/// context stay unset. Does not suspend.
class RequestGenerator final : public MessageFiller {
 public:
  RequestGenerator(Random random, RequestVocabulary vocabulary);

  /// Requires: `request` is empty. With `forbidden`, which may be null, some keys and bounds are that one.
  void Fill(google::protobuf::Message& request, const Bytes* forbidden = nullptr);
  /// Later requests are about the next transaction, or about any.
  void NextTransaction();
  void AnyTransaction();
  /// A timestamp that a store has chosen. Later requests may read and commit at it.
  void Learn(uint64_t timestamp);

  const RequestVocabulary& vocabulary() const { return vocabulary_; }

  /// Whether Fill leaves that field unset.
  static bool Skips(const google::protobuf::FieldDescriptor& field);

 private:
  /// What the ordinary requests of one transaction agree on.
  struct Transaction {
    size_t position = 0;      ///< Of its start among the timestamps.
    std::vector<Bytes> keys;  ///< The first is the primary.
    uint64_t for_update = 0;
    bool pessimistic = false;
    uint64_t chosen_commit = 0;
  };

  bool AtBoundary() { return random_.Chance(boundary_share_); }
  const Transaction& current() const { return transactions_[current_]; }
  uint64_t StartOf(const Transaction& transaction) const { return vocabulary_.timestamps[transaction.position]; }
  std::vector<Bytes> DrawKeys();

  /// `index`: the place of `message` in its list, which selects the key that it is about.
  void FillMessage(google::protobuf::Message& message, size_t index) override;
  size_t CountOf(const Field& field);
  std::optional<uint64_t> NumberOf(const Field& field, size_t index) override;
  bool FlagOf(std::string_view name);
  uint64_t EnumOf(const Field& field);
  uint64_t StartTimestamp(bool of_any);
  uint64_t TimestampOf(std::string_view name);
  /// One of the `span` timestamps that follow the current transaction's start, as far as there are any.
  uint64_t AfterStart(size_t span);
  uint64_t LockTtl();
  Bytes BytesOf(const Field& field, size_t index) override;
  Bytes KeyOf(std::string_view name, size_t index);
  Bytes BoundOf(bool lower);
  Bytes ValueOf(std::string_view name);

  Random random_;
  RequestVocabulary vocabulary_;
  std::vector<Transaction> transactions_;
  size_t current_ = 0;
  std::vector<uint64_t> learned_;
  std::vector<Bytes> values_ = {""};  ///< All that were drawn.

  // Of the request that is being filled.
  double boundary_share_ = 0;
  bool reverse_ = false;
  bool locks_pessimistically_ = false;
  std::vector<Bytes> keys_;
  const Bytes* forbidden_ = nullptr;
};

inline uint64_t DrawNumberOf(Random& random, std::initializer_list<uint64_t> values) {
  return DrawOneOf(random, values);
}

}  // namespace orrery
