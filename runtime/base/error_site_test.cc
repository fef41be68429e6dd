#include "runtime/base/error_site.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("ErrorSite: a call fails only while an injector exists, with the error that it chooses") {
  struct ByKind final : ErrorInjector {
    std::optional<StatusCode> ErrorAt(const char* /*site*/, uint64_t kind, std::span<const StatusCode> codes) override {
      return kind < codes.size() ? std::optional(codes[kind]) : std::nullopt;
    }
  };
  constexpr ErrorSite kErrors("error.test", {StatusCode::kBusy, StatusCode::kTimeout});
  CHECK(kErrors.Draw(0).ok());
  {
    ByKind injector;
    CHECK(kErrors.Draw(0).ToString() == "BUSY: an error was injected at error.test");
    CHECK(kErrors.Draw(1).code() == StatusCode::kTimeout);
    CHECK(kErrors.Draw(2).ok());
  }
  CHECK(kErrors.Draw(0).ok());
}

}  // namespace
}  // namespace orrery
