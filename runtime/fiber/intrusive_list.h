#pragma once

#include <boost/intrusive/list.hpp>

#include "runtime/base/assert.h"

namespace orrery {

/// A place in one IntrusiveList. Unlinks itself when destroyed, so neither side can dangle.
using ListHook = boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

/// Boost's intrusive list as a queue of pointers; owns nothing, allocates nothing, keeps insertion order.
/// When the list dies its elements stay alive and become unlinked.
template <class T, ListHook T::*Hook>
class IntrusiveList {
 public:
  bool empty() const { return list_.empty(); }
  T* front() const { return empty() ? nullptr : &list_.front(); }
  T* back() const { return empty() ? nullptr : &list_.back(); }
  /// The element after `element`, nullptr at the end.
  T* Next(T* element) const {
    const auto next = ++list_.iterator_to(*element);
    return next == list_.end() ? nullptr : &*next;
  }

  void PushBack(T* element) {
    ORRERY_ASSERT(!(element->*Hook).is_linked());
    list_.push_back(*element);
  }
  /// nullptr when empty.
  T* PopFront() {
    T* element = front();
    if (element != nullptr) list_.pop_front();
    return element;
  }

 private:
  /// Mutable because a constant list, which owns nothing, still hands out its elements.
  mutable boost::intrusive::list<T, boost::intrusive::member_hook<T, ListHook, Hook>,
                                 boost::intrusive::constant_time_size<false>>
      list_;
};

}  // namespace orrery
