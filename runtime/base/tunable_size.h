#pragma once

#include <cstddef>

#include "runtime/base/thread_hook.h"

namespace orrery {

/// A page, batch or budget size that affects only speed. Production always gets the usual value. Tests lower it to 1, 2
/// or 3, so that small requests take the paths of large ones:
///
///   constexpr TunableSize kPortionRows("size.txn.remove_rows.rows", 1024);
///   while (!kPortionRows.ReachedBy(rows.size())) ...
///
/// The value can differ from call to call, so keep a result that is needed twice. Nothing suspends.
class TunableSize {
 public:
  /// `site` is a string literal that starts with "size."; the build collects it as a buggify site and as a probe.
  constexpr TunableSize(const char* site, size_t usual) : site_(site), usual_(usual) {}

  /// From 1 to the usual value.
  size_t Get() const { return Cap(usual_); }
  /// Whether `count` is at least the size. Never true for 0.
  bool ReachedBy(size_t count) const;
  /// The smaller of `wanted`, which is not negative, and the size.
  template <class Number>
  Number Cap(Number wanted) const {
    return static_cast<Number>(CapSize(static_cast<size_t>(wanted)));
  }

 private:
  size_t CapSize(size_t wanted) const;

  const char* site_;
  size_t usual_;
};

/// Overrides the TunableSize values of this thread, for as long as it exists. Instances nest like scopes. Nothing
/// suspends.
class SizeOverride : public ThreadHook<SizeOverride> {
 public:
  /// The size at `site` now; 0 for the usual one.
  virtual size_t SizeAt(const char* site) = 0;
  /// That size changed the result of a call.
  virtual void OnEffect(const char* /*site*/) {}
};

/// Gives every site the same size; 0 gives each its usual one.
class UniformSizes final : public SizeOverride {
 public:
  explicit UniformSizes(size_t size) : size_(size) {}
  size_t SizeAt(const char* /*site*/) override { return size_; }

 private:
  size_t size_;
};

}  // namespace orrery
