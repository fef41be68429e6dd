#include "faults/shrink/shrink_summary.h"

#include <doctest/doctest.h>

#include "faults/shrink/capsule_edit.h"
#include "faults/shrink/fake_runner.h"

namespace orrery::faults {
namespace {

TEST_CASE("ShrinkSummary: each pass has what it removed and how often it needed another seed") {
  Capsule capsule = BusyCapsule(20, 120);
  ShrinkSummary summary(capsule);
  summary.Add("anew", capsule);
  CHECK(summary.Text() == "What was done: no smaller run failed in the same way\n");
  summary.Add("faults", capsule = WithFaults(capsule, {0, 1, 2}));
  summary.Add("workloads", capsule = WithSaltsMoved(WithoutWorkload(capsule, 0), 1));
  summary.Add("calm", capsule = WithCalm(capsule, {sim::ChoiceStream::kNetwork}));
  summary.Add("faults", WithSaltsMoved(WithFaults(capsule, {0}), 1));
  CHECK(summary.Text() ==
        "What was done:\n"
        "  from workloads 2, clients 9, stores 6, 50.00 s, seed 0\n"
        "  to   workloads 1, clients 3, stores 6, 50.00 s, seed 0\n"
        "  pass                     steps  reseeded  faults  operations\n"
        "  faults                       2         1     -19           0\n"
        "  workloads                    1         1       0        -120\n"
        "  calm                         1         0       0           0\n");
}

}  // namespace
}  // namespace orrery::faults
