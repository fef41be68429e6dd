#include "runtime/rpc/send_windows.h"

#include <doctest/doctest.h>

#include "runtime/fiber/test_loop.h"

namespace orrery {
namespace {

TEST_CASE("Send windows: a request that is larger than the window is sent alone") {
  constexpr size_t kWindow = 1024;
  TestLoop loop;
  SendWindows windows(kWindow);
  loop.Run([&] {
    const auto take = [&](size_t bytes, SendWindows::Slot& slot) {
      return windows.Take(NodeId(1), bytes, Deadline::After(loop.now, seconds(1)), slot);
    };
    SendWindows::Slot next;
    {
      SendWindows::Slot large;
      CHECK(take(kWindow + 1, large));
      CHECK_FALSE(take(1, next));
    }
    CHECK(take(kWindow, next));
  });
  CHECK(loop.ended);
}

}  // namespace
}  // namespace orrery
