#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "runtime/base/function_ref.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

/// What doors have in common, whatever they speak.
namespace orrery {

/// The next client; null once the listener is closed. After an error it says so and tries again. `make_room` is called
/// where somebody was turned away, because the process has too many connections. Suspends.
inline std::unique_ptr<Stream> AcceptNext(
    Runtime& runtime, StreamListener& listener, const char* area, FunctionRef<void()> make_room = [] {}) {
  constexpr Duration kPause = milliseconds(100);
  while (true) {
    Result<std::unique_ptr<Stream>> stream = listener.Accept(Deadline::Never());
    if (stream.ok()) return std::move(stream).value();
    if (stream.code() == StatusCode::kClosed) return nullptr;
    ORRERY_LOG(runtime.log, LogLevel::kWarn, area, "{}", stream.status().ToString());
    if (stream.code() == StatusCode::kBusy) make_room();
    runtime.scheduler.SleepFor(kPause);
  }
}

/// Keeps a connection in a door's list while it is served, however that ends.
template <class Guest>
class Listed {
 public:
  Listed(std::map<uint64_t, Guest>& list, uint64_t number, Guest guest)
      : list_(list), number_(number), guest_(list.emplace(number, std::move(guest)).first->second) {}
  ~Listed() { list_.erase(number_); }
  Listed(const Listed&) = delete;
  Listed& operator=(const Listed&) = delete;

  Guest& guest() const { return guest_; }

 private:
  std::map<uint64_t, Guest>& list_;
  uint64_t number_;
  Guest& guest_;
};

}  // namespace orrery
