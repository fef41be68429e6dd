#include "cli/common/moment.h"

#include <doctest/doctest.h>

namespace orrery::cli {
namespace {

constexpr uint64_t kMomentsNowMs = 1798673400000;  // 2026-12-30 23:30 UTC.

std::string MomentOf(const std::string& text) {
  const Result<Timestamp> moment = ParseMoment(text, kMomentsNowMs);
  return moment.ok() ? IsoText(*moment) : std::string(moment.status().message());
}

TEST_CASE("Moments: times are taken as people type them") {
  for (const char* text :
       {"2026-12-30 13:05 UTC", "2026-12-30T13:05:00Z", "2026-12-30t13:05z", " 2026/12/30  14:05 +01:00 ",
        "2026-12-30T14:05:00+0100", "2026-12-30 14:05 Europe/Berlin", "2026-12-30 8:05 am America/New_York",
        "2026-12-30 1:05PM GMT", "13:05 utc", "yesterday 18:35 UTC+5:30", "today 13:05 Z", "yesterday 14:05 +01",
        "05:05 -8", "10 hours 25 min ago", "10h25m ago", "37500 seconds ago"}) {
    CAPTURE(text);
    CHECK(MomentOf(text) == "2026-12-30T13:05:00.000Z");
  }
  CHECK(MomentOf("2026-12-30 13:05:07.25 UTC") == "2026-12-30T13:05:07.250Z");
  CHECK(MomentOf("2026-07-01 12:00 Europe/Berlin") == "2026-07-01T10:00:00.000Z");
  CHECK(MomentOf("12:10 am UTC") == "2026-12-30T00:10:00.000Z");
  CHECK(ParseMoment("471511439769600007", 0).value() == Timestamp(471511439769600007));
}

TEST_CASE("Moments: what is ambiguous or impossible is refused with the cause") {
  const std::pair<std::string, const char*> cases[] = {{"2026-12-30 13:05", "lacks its zone"},
                                                       {"2026-12-30 13:05 CST", "ambiguous zone"},
                                                       {"13:05 Europe/Atlantis", "unknown"},
                                                       {"13:05 ../../etc/passwd", "unknown"},
                                                       {"2026-10-25 02:30 Europe/Berlin", "occurs twice"},
                                                       {"2026-03-29 02:30 Europe/Berlin", "is skipped"},
                                                       {"2026-02-30 10:00 UTC", "calendar"},
                                                       {"24:00 UTC", "calendar"},
                                                       {"10:00:61 UTC", "calendar"},
                                                       {"13:00 pm UTC", "clock"},
                                                       {"1969-01-01 10:00 UTC", "out of range"},
                                                       {"9999-01-01 10:00 UTC", "out of range"},
                                                       {"99999999 days ago", "out of range"},
                                                       {"5 ms ago", "seconds, minutes"},
                                                       {"3 months ago", "seconds, minutes"},
                                                       {"1798673400", "not understood"},
                                                       {"12/30/2026 10:00 UTC", "not understood"},
                                                       {"2026-12-30", "not understood"},
                                                       {std::string(100000, '1'), "too long"}};
  for (const auto& [text, cause] : cases) {
    const std::string refusal = MomentOf(text);
    CAPTURE(refusal);
    CHECK(refusal.find(cause) != std::string::npos);
  }
}

}  // namespace
}  // namespace orrery::cli
