#pragma once

#include <map>
#include <memory>
#include <vector>

#include "api/kv_api.h"
#include "client/router.h"

namespace orrery {

class AddressBook;

/// Where a request belongs: to the region that holds a row key, or to the one that holds the keys just before it.
struct KeyPlace {
  Bytes row_key;  ///< With `before`, empty is "the end of all keys".
  bool before = false;
};

/// Which region holds which keys and who leads it, as far as one client knows. Never suspends.
class RegionCache {
 public:
  struct Route {
    Region region;
    Router router;  ///< Over its members.
    /// The attempts of all requests that no member has answered, since one last served a request or named its leader.
    size_t unanswered = 0;
  };

  explicit RegionCache(AddressBook& addresses) : addresses_(addresses) {}

  /// nullptr if it is not known. Shared, because a request keeps it while others learn.
  std::shared_ptr<Route> Find(const KeyPlace& place) const;
  /// Takes over what is newer than what is known. False if nothing was.
  bool Learn(const std::vector<KnownRegion>& regions);
  /// The same, and where the stores are reached that hold them.
  bool Learn(const RegionsResponse& response);
  /// What was said of the region turned out to be wrong.
  void Forget(const Route& route);

  /// Forgets all regions, however new they seem.
  void Clear() { by_begin_.clear(); }

  size_t size() const { return by_begin_.size(); }

 private:
  using Map = std::map<Bytes, std::shared_ptr<Route>, std::less<>>;

  bool LearnOne(const KnownRegion& known);

  AddressBook& addresses_;
  Map by_begin_;  ///< Ranges never overlap.
};

}  // namespace orrery
