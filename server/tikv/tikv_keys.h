#pragma once

#include <string_view>

#include "api/keys/keys.h"
#include "api/proto/errorpb.pb.h"
#include "api/proto/metapb.pb.h"
#include "api/region.h"

namespace orrery {

/// What TiKV's clients take the key space for. A client of API V1 knows either raw or transactional data, and nothing
/// beside it; one of V2 knows it as it is (api/keys/keys.h).
enum class TikvApi : uint8_t { kTransactional, kRaw, kV2 };

/// Keys as clients and the placement driver exchange them: of raw clients of V1 bare, of transactional ones encoded,
/// and of V2 exactly the rows' own.
class TikvKeys {
 public:
  explicit TikvKeys(TikvApi api);

  /// Where the rows begin of a key that a client sends. kInvalidArgument: it is none.
  Result<Bytes> Row(ByteView key) const;
  /// Likewise of the end of a range; empty: the end of all that the client knows.
  Result<Bytes> End(ByteView key) const;

  /// The first row that the client can know, and the first behind the last one (empty: there is no end).
  const Bytes& begin() const { return begin_; }
  const Bytes& end() const { return end_; }
  /// Whether the client can know of a key in it.
  bool Sees(const Region& region) const { return RangesOverlap(region.begin, region.end, begin_, end_); }

  /// A region's border as the client knows it: empty where it lies outside.
  Bytes Border(const Bytes& row) const;
  metapb::Region ToProto(const Region& region) const;
  /// The borders of the regions that an error names; leaves out regions that the client cannot know.
  void Translate(errorpb::Error& error) const;

 private:
  TikvApi api_;
  Bytes begin_;
  Bytes end_;
};

/// kInvalidArgument unless a region may begin at `row`. It must be exactly one encoded key of a length that clients may
/// use: any other boundary could separate the versions of a key, and clients could not decode it.
Status CheckSplitRow(ByteView row);

}  // namespace orrery
