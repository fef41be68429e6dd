// For viewer_test.py: prints the page of a made-up run.
//
//   orrery_view_fixture TITLE OUTCOME WORDS < EVENTS
//
// An event is a line of tab-separated fields: nanoseconds, lane, kind, text, and any of k=KEY, t=TRANSACTION, r=REGION,
// witness, anomaly and violation. Its event number is its line number.

#include <iostream>
#include <sstream>

#include "faults/view/page.h"

int main(int argc, char** argv) {
  if (argc != 4) return 1;
  orrery::faults::Timeline timeline{.title = argv[1], .outcome = argv[2], .words = argv[3], .repro = "orrery-sim run"};
  for (std::string line; std::getline(std::cin, line);) {
    orrery::faults::TimelineEvent event{.event = timeline.events.size() + 1};
    std::istringstream fields(line);
    (fields >> event.time_nanos).ignore();
    for (std::string* field : {&event.lane, &event.kind, &event.text}) std::getline(fields, *field, '\t');
    event.actor = event.lane;
    for (std::string field; std::getline(fields, field, '\t');) {
      if (field.starts_with("k=")) event.keys.push_back(field.substr(2));
      if (field.starts_with("t=")) event.txns.push_back(std::stoull(field.substr(2)));
      if (field.starts_with("r=")) event.regions.push_back(std::stoull(field.substr(2)));
      if (field == "witness") event.witness = true;
      if (field == "anomaly") timeline.anomaly = timeline.events.size();
      if (field == "violation") timeline.violation = timeline.events.size();
    }
    if (event.witness) {
      timeline.subject.keys.insert(event.keys.begin(), event.keys.end());
      timeline.subject.txns.insert(event.txns.begin(), event.txns.end());
    }
    timeline.events.push_back(std::move(event));
  }
  std::cout << orrery::faults::RenderTimelinePage(timeline, "orrery-sim explain made-up.capsule");
  return std::cout.flush() ? 0 : 1;
}
