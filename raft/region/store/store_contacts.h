#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "runtime/base/ids.h"

namespace orrery {

/// The stores that sleeping regions count on, and whether they are there. A region that sleeps hears nothing of its
/// members; instead each pair of stores exchanges one question and answer per heartbeat interval, however many regions
/// sleep. Time is Tick(). Pure.
class StoreContacts {
 public:
  /// Who has said nothing for `silent_ticks` is silent; everybody is asked every `ask_ticks`.
  StoreContacts(uint32_t ask_ticks, uint32_t silent_ticks) : ask_ticks_(ask_ticks), silent_ticks_(silent_ticks) {}

  /// The store was heard just now, and from now on regions will count on it. `boot` names its process; 0: not known.
  void Watch(const StoreLife& store, uint64_t boot);
  /// Regions want to know whether it is there. Changes nothing if it is watched already.
  void Expect(const StoreLife& store) { contacts_.try_emplace(Key(store)); }
  /// No region has a member there any more.
  void Forget(const StoreLife& store) { contacts_.erase(Key(store)); }
  /// A frame came from it. True if it was silent until now.
  [[nodiscard]] bool Heard(const StoreLife& store);
  /// Such a frame names its process. True if that is another one than before: the regions that it held sleep no
  /// more, and may lack what was not durable.
  [[nodiscard]] bool HeardBoot(const StoreLife& store, uint64_t boot);

  /// It is watched and not silent.
  bool IsWell(const StoreLife& store) const;
  /// It is watched and silent. It is still asked, so that its return is noticed.
  bool IsSilent(const StoreLife& store) const;
  bool empty() const { return contacts_.empty(); }
  /// Those that are watched, silent or not, ascending.
  std::vector<StoreLife> Watched() const;
  /// Every store that has sent a frame since the process began, watched or not, as it last called itself.
  const std::map<StoreId, Incarnation>& senders() const { return senders_; }

  static constexpr uint64_t kReviewTicks = 600;
  struct Due {
    bool ask = false;               ///< Ask everybody now.
    std::vector<StoreLife> silent;  ///< They have just fallen silent.
    /// Named once in kReviewTicks of their silence: Forget those that no region has a member on.
    std::vector<StoreLife> long_silent;
  };
  Due Tick();

 private:
  using StoreKey = std::pair<StoreId, Incarnation>;
  struct Contact {
    uint64_t boot = 0;
    uint64_t silent_ticks = 0;
  };
  static StoreKey Key(const StoreLife& store) { return {store.store, store.incarnation}; }

  uint32_t ask_ticks_;
  uint32_t silent_ticks_;
  uint32_t ticks_ = 0;
  std::map<StoreKey, Contact> contacts_;
  std::map<StoreId, Incarnation> senders_;
};

}  // namespace orrery
