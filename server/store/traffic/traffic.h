#pragma once

#include <span>

#include "api/proto/errorpb.pb.h"
#include "api/traffic/hot_list.h"
#include "api/traffic/key_limits.h"
#include "api/traffic_api.h"
#include "runtime/base/ids.h"
#include "runtime/base/random.h"
#include "runtime/fiber/mutex.h"
#include "server/store/traffic/load_meter.h"

namespace orrery {

class RpcServer;
struct Runtime;

/// What clients do with the keys of a store: samples reads and writes, knows the hottest keys and regions of the last
/// minute, and holds back those who ask for a limited key too often. Every door's requests pass here once they have
/// come to a replica that can serve them. Owned by the node.
///
/// Limits stand in the data directory of every store: whoever leads next knows them, too, and so does a store that was
/// started anew. A new store has to be told.
class Traffic {
 public:
  /// One request in so many is looked at.
  static constexpr uint64_t kSampleEvery = 16;
  /// Keys that can be limited.
  static constexpr size_t kLimitsMax = 256;

  /// The runtime outlives it.
  explicit Traffic(Runtime& runtime);

  /// Takes up the limits that the last life of the process was told. Suspends.
  void Load();

  void RegisterAt(RpcServer& server);

  /// A request reads or writes these rows of a region. kBusy: one of them is limited and has had its share, the request
  /// must have no effect; `about` becomes that row.
  Status Admit(RegionId region, Access access, std::span<const ByteView> row_keys, Bytes& about);
  Status Admit(RegionId region, Access access, Bytes& row_key) {
    const ByteView row = row_key;
    if (skip_ != 1 && limits_.empty()) return Skip();
    return Admit(region, access, std::span(&row, 1), row_key);
  }
  /// For callers that build row keys only when needed: whether the next key is to be passed to Note.
  bool Sampled();
  /// A sampled use of a row. If the region is split for its load, `border` is a candidate for the split key.
  /// `origin` is as for LoadMeter::Add.
  void Note(RegionId region, Access access, ByteView row_key, ByteView border, StoreId origin = {});
  /// A request walks over rows of a region.
  void NoteWalk(RegionId region);

  /// If the error says "busy" because of this row alone, tells the client so, and when to come back: the store itself
  /// is well.
  void Explain(ByteView row_key, errorpb::Error& error) const;
  const KeyLimits& limits() const { return limits_; }
  LoadMeter& loads() { return loads_; }

  /// Durable when it returns. kInvalidArgument: it is no row's key; kConflict: there are kLimitsMax already; errors of
  /// the disk. Suspends.
  Status Limit(const KeyLimit& limit);
  TrafficReport Report();
  /// Requests that were refused because of a limit.
  uint64_t refused() const { return refused_; }

 private:
  Status Skip() {
    --skip_;
    return Status::Ok();
  }

  Runtime& runtime_;
  Random random_;
  uint64_t skip_ = 1;  ///< The request that is looked at next, counted from now.
  HotList<Bytes> keys_;
  HotList<RegionId> regions_;
  LoadMeter loads_;
  KeyLimits limits_;
  Mutex limiting_;
  uint64_t refused_ = 0;
};

}  // namespace orrery
