#pragma once

#include "server/offline/migration/format0.h"

namespace orrery::migrate {

/// A digest of user keys and values in key order, which does not depend on the storage format.
struct PairDigest {
  uint64_t pairs = 0;
  uint64_t bytes = 0;
  uint64_t hash = 0;

  void Add(ByteView key, ByteView value);
  friend bool operator==(const PairDigest&, const PairDigest&) = default;
};

/// The state at which all replicas of the migrated cluster begin. It has no members if the cluster was never
/// initialised.
struct Baseline {
  LastEntry last;
  raft::ConfState membership;
  PairDigest digest;
  friend bool operator==(const Baseline&, const Baseline&) = default;
};

Bytes EncodeBaseline(const Baseline& baseline);
/// kCorruption.
Result<Baseline> DecodeBaseline(ByteView bytes);

}  // namespace orrery::migrate
