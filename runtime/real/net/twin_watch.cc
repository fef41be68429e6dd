#include "runtime/real/net/twin_watch.h"

#include <algorithm>
#include <utility>

namespace orrery {
namespace {

/// The greeting of a process that has just died may be read after that of its successor, which then calls again. That
/// makes two returns.
constexpr uint32_t kReturnsOfOne = 2;
/// Two processes that disturb each other call at least this often.
constexpr Duration kRestMax = seconds(10);
constexpr size_t kRememberedBootsMax = 16;

}  // namespace

std::optional<std::string> TwinWatch::Greeted(uint64_t boot, const std::string& address, Instant now) {
  if (!Knows(boot)) boots_.push_back(boot);
  if (boots_.size() > kRememberedBootsMax) boots_.erase(boots_.begin());
  if (now > returned_at_ + kRestMax) two_ = false, returns_ = 0;
  if (boot == last_.boot) return std::nullopt;
  std::swap(last_, before_);
  const bool back = boot == last_.boot;
  last_ = {boot, address};
  if (!back) return std::nullopt;
  returned_at_ = now;
  if (++returns_ <= kReturnsOfOne || two_) return std::nullopt;
  two_ = true;
  return last_.address + " and " + before_.address;
}

bool TwinWatch::IsSuperseded(uint64_t boot) const {
  return std::ranges::find(boots_, boot) < std::ranges::find(boots_, last_.boot);
}

std::optional<std::string> TwinWatch::Refused(const std::string& address, Instant now) {
  const bool reported = std::exchange(two_, true) && now <= returned_at_ + kRestMax;
  returned_at_ = now;
  return reported ? std::nullopt : std::optional(last_.address + " and " + address);
}

bool TwinWatch::Knows(uint64_t boot) const {
  return std::ranges::count(boots_, boot) > 0;
}

}  // namespace orrery
