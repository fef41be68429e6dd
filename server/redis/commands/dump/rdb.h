#pragma once

#include <cstdint>

#include "api/protocol/resp/resp_writer.h"
#include "runtime/base/bytes.h"

/// Reads and writes the payloads of DUMP and FUNCTION DUMP. A payload holds values in the format of Redis' RDB files,
/// then the version of that format and a CRC-64. Everything here may yield.
namespace orrery {

class RedisTransaction;

/// The first byte of a value in the RDB format, which gives its type and encoding.
enum class RdbType : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kHash = 4,
  kSortedSet = 5,
  kListZiplist = 10,
  kSetIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListOfZiplists = 14,
  kStream = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListOfListpacks = 18,
  kStreamWithCounters = 19,
  kSetListpack = 20,
  kStreamWithActiveTimes = 21,
  kValkeyHashWithExpiries = 22,
  kHashWithExpiries = 24,
  kHashListpackWithExpiries = 25,
  kStreamWithProducers = 26,
  kStreamWithReleases = 27,
  kArray = 28,
  kFunctionLibrary = 245,
};

/// The versions of the format, by the release of Redis that introduced them.
enum class RdbVersion : uint8_t { kRedis5 = 9, kRedis7 = 10, kRedis74 = 12 };

/// Builds a payload in the RDB format.
class RdbWriter {
 public:
  void Type(RdbType type) { Raw(Bytes(1, static_cast<char>(type))); }
  void Length(uint64_t length);
  void String(ByteView bytes);
  void Fixed64(uint64_t number);
  void Raw(ByteView bytes) { bytes_.BulkPiece(bytes); }
  void Append(const RdbWriter& other) { bytes_.Append(other.bytes_, 0, other.size()); }
  size_t size() const { return bytes_.size(); }

  /// The last step: ends the payload, and writes it as one string.
  void Reply(RdbVersion version, RespWriter& reply);
  /// The same, for a small one.
  Bytes Seal(RdbVersion version);

 private:
  void AddFooter(RdbVersion version);

  RespWriter bytes_;  ///< It grows without copying.
};

/// Reads a payload in the RDB format. After a failed read, all reads return zeros and ok() is false.
class RdbReader {
 public:
  /// A Redis error if the checksum is wrong. The arguments outlive it; `transaction` is charged for long strings.
  static Result<RdbReader> Open(ByteView payload, RedisTransaction& transaction);

  RdbType Type() { return static_cast<RdbType>(in_.Fixed8()); }
  uint64_t Length();
  uint64_t Fixed64() { return in_.Fixed64(); }
  ByteView Raw(size_t size) { return in_.Raw(size); }
  /// Redis errors: the data is malformed, or there is no memory for it.
  Result<Bytes> String();

  /// Redis and Valkey number the types differently that came after those of Redis 7.2. Whether this payload gives the
  /// number of `type` another meaning than RdbType does.
  bool IsAmbiguous(RdbType type) const {
    return type > RdbType::kStreamWithActiveTimes &&
           (version_ >= kFirstValkeyVersion) != (type == RdbType::kValkeyHashWithExpiries);
  }
  bool ok() const { return in_.ok() && !is_malformed_; }
  bool AtEnd() const { return in_.AtEnd(); }

 private:
  static constexpr uint32_t kFirstValkeyVersion = 80;

  RdbReader(ByteView body, uint32_t version, RedisTransaction& transaction)
      : in_(body), version_(version), transaction_(&transaction) {}
  uint64_t LengthAfter(uint8_t first);
  Result<Bytes> CompressedString();

  Decoder in_;
  uint32_t version_;
  RedisTransaction* transaction_;
  bool is_malformed_ = false;
};

Status RedisBadPayload();
/// The next `bytes` bytes, which are at most 8, as a number.
uint64_t ReadBigEndian(Decoder& in, size_t bytes);
int64_t ReadSignedLittleEndian(Decoder& in, size_t bytes);

}  // namespace orrery
