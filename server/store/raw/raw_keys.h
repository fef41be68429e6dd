#pragma once

#include "api/keys/raw_family.h"
#include "api/proto/errorpb.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"

/// The keys of raw clients, and the rows that they stand for. Clients of API V1 send bare keys, which live in the
/// default keyspace; those of V2 send mode and keyspace in front (api/keys/keys.h).
namespace orrery {

class RawKeys {
 public:
  explicit RawKeys(const kvrpcpb::Context& context, RawFamily family = RawFamily::kDefault)
      : v2_(context.api_version() == kvrpcpb::APIVersion::V2), family_(family) {}

  /// kInvalidArgument or kTooLarge: it is no key that a client may send.
  Result<Bytes> Row(ByteView key) const;
  /// A valid key without mode and keyspace.
  ByteView Bare(ByteView key) const;
  /// Whether a raw row is of this column family.
  bool Holds(ByteView row_key) const { return RawFamilyOf(row_key) == family_; }
  /// The rows of the keys in [first, behind), of all column families; an empty `behind` is "to the end of the
  /// keyspace".
  Result<KeySpan> Range(ByteView first, ByteView behind) const;
  /// The key as this client sends it. Requires: a raw row.
  Result<Bytes> KeyOf(ByteView row_key) const;
  /// The same without mode and keyspace, whoever asks.
  static Result<Bytes> UserKeyOf(ByteView row_key);

  /// Borders of regions as this client knows them: V2 has them as they are; for V1 there is nothing outside of the
  /// default keyspace.
  void Translate(errorpb::Error& error) const;

 private:
  bool v2_;
  RawFamily family_;
};

}  // namespace orrery
