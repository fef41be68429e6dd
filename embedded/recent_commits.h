#pragma once

#include <vector>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"
#include "runtime/base/random.h"

namespace orrery::embedded {

/// When keys were last committed to, in memory that never grows: keys share places, and a place remembers the last
/// commit of all of them. So it may not know, but is never wrong.
class RecentCommits {
 public:
  enum class Answer : uint8_t { kNo, kYes, kMaybe };

  RecentCommits() : places_(kPlaces) {}

  void Note(ByteView key, Timestamp commit, bool deletes = false) {
    const uint64_t hash = Hash64(key);
    Place& place = places_[hash % kPlaces];
    if (place.deletes && place.hash != hash) place.forgotten_deletion = place.commit;
    place.hash = hash;
    place.commit = commit;
    place.deletes = deletes;
  }
  /// Whether there was a commit to `key` after `moment`, since this was made.
  Answer ChangedSince(ByteView key, Timestamp moment) const {
    const uint64_t hash = Hash64(key);
    const Place& place = places_[hash % kPlaces];
    if (place.commit <= moment) return Answer::kNo;
    return place.hash == hash ? Answer::kYes : Answer::kMaybe;
  }
  /// Whether the last commit to `key` may have been a deletion after `moment`. An absent key has no row that tells.
  bool MayHaveBeenDeletedSince(ByteView key, Timestamp moment) const {
    const uint64_t hash = Hash64(key);
    const Place& place = places_[hash % kPlaces];
    return (place.hash == hash && place.deletes ? place.commit : place.forgotten_deletion) > moment;
  }

 private:
  static constexpr size_t kPlaces = size_t{1} << 18;  // 8 MiB.
  struct Place {
    uint64_t hash = 0;
    Timestamp commit;
    bool deletes = false;
    Timestamp forgotten_deletion;  ///< The latest deletion that another key has displaced.
  };
  std::vector<Place> places_;
};

}  // namespace orrery::embedded
