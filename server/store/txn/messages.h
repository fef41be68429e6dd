#pragma once

#include "api/keys/keys.h"
#include "api/keys/txn_key.h"
#include "api/proto/kvrpcpb.pb.h"
#include "txn/decide/refusal.h"

/// What transactional requests and answers say, in the words of txn/.
namespace orrery {

/// How the keys of one request are named: the one place that knows. Clients of API V1 send their own keys bare.
class TxnKeys {
 public:
  TxnKeys() = default;
  explicit TxnKeys(Keyspace keyspace) : keyspace_(keyspace) {}
  /// Of API V2 a request names its keyspace; all others have the default one.
  static TxnKeys Of(const kvrpcpb::Context& context);

  Keyspace keyspace() const { return keyspace_; }
  /// Whether a row key is of the keyspace.
  bool Holds(ByteView row_key) const;
  Bytes Row(ByteView key) const { return RowKey(KeyMode::kTransactional, keyspace_, key); }
  /// Behind a range; an empty key: behind all keys of the keyspace.
  Bytes End(ByteView key) const;
  /// The key as the client knows it. Requires: Holds(row_key).
  Bytes ClientKey(ByteView row_key) const;

 private:
  Keyspace keyspace_;
};

/// kInvalidArgument, kTooLarge.
Status CheckTxnKey(ByteView key);

kvrpcpb::LockInfo ToProto(const txn::LockRecord& lock, ByteView row_key, const TxnKeys& keys);
kvrpcpb::KeyError ToProto(const txn::Refusal& refusal, const TxnKeys& keys);

}  // namespace orrery
