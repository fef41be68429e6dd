#include "server/store/addresses/dialer.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/runtime.h"

namespace orrery::joining {
namespace {

bool IsSameProcess(const Greeted& a, const Greeted& b) {
  return a.greeting.ok() && b.greeting.ok() && *a.greeting == *b.greeting;
}

/// A process that refuses the TLS handshake is not silent.
bool IsSilent(const Greeted& each) {
  return !each.greeting.ok() && each.greeting.code() != StatusCode::kWrongTarget;
}

/// Turns the results at all addresses of `name` into the entries that GreetAll describes.
Greetings EntriesOfName(const std::string& name, const Greetings& all) {
  Greetings entries;
  for (const Greeted& each : all) {
    const auto answers_in_family = [&](const Greeted& other) {
      return !IsSilent(other) && other.address.starts_with('[') == each.address.starts_with('[');
    };
    const auto is_same = [&](const Greeted& other) { return IsSameProcess(each, other); };
    if (std::ranges::any_of(all, answers_in_family) && std::ranges::none_of(entries, is_same)) entries.push_back(each);
  }
  if (entries.empty()) entries.push_back(all.front());
  if (entries.size() == 1) entries.front().address = name;
  return entries;
}

/// Joins the entries of all names. A name with several entries adds only those that are new.
Greetings MergeEntries(const std::vector<Greetings>& by_name) {
  Greetings named;
  for (const Greetings& entries : by_name) {
    if (entries.size() == 1) named.push_back(entries.front());
  }
  Greetings merged;
  for (const Greetings& entries : by_name) {
    for (const Greeted& each : entries) {
      const auto is_same = [&](const Greeted& other) {
        return other.address == each.address || IsSameProcess(each, other);
      };
      const bool is_new = std::ranges::none_of(named, is_same) && std::ranges::none_of(merged, is_same);
      if (entries.size() == 1 || is_new) merged.push_back(each);
    }
  }
  return merged;
}

/// One call of GreetAll. Its destructor ends the greetings under way.
class GreetingRound {
 public:
  GreetingRound(Runtime& runtime, Dialer& dialer, const std::vector<std::string>& names, Deadline deadline)
      : runtime_(runtime), dialer_(dialer), deadline_(deadline), pending_(names.size()) {
    for (const std::string& name : names) {
      results_.push_back({{name, Status(StatusCode::kUnavailable, "the name server does not answer")}});
    }
    for (size_t i = 0; i < names.size(); ++i) {
      calls_.push_back(runtime.domain.Spawn({"greet", i}, [this, i] { GreetName(i); }));
    }
  }

  /// Returns the results at the addresses of each name. Suspends.
  std::vector<Greetings> Await(Duration grace) {
    changed_.Await([this] { return has_store_ || pending_ == 0; });
    static_cast<void>(
        changed_.AwaitUntil(Deadline::After(runtime_.clock.Now(), grace), [this] { return pending_ == 0; }));
    return results_;
  }

 private:
  void GreetName(size_t name) {
    Greetings& results = results_[name];
    Result<std::vector<std::string>> numeric = dialer_.Resolve(results.front().address, deadline_);
    if (!numeric.ok()) return Finish(results.front(), numeric.status());
    std::ranges::sort(*numeric);
    results.clear();
    for (std::string& each : *numeric)
      results.push_back({std::move(each), Status(StatusCode::kUnavailable, "no answer")});
    pending_ += results.size() - 1;
    std::vector<Task> others;
    for (size_t i = 1; i < results.size(); ++i) {
      others.push_back(
          runtime_.domain.Spawn({"greet address", name << 16 | i}, [this, &results, i] { Greet(results[i]); }));
    }
    Greet(results.front());
    for (Task& other : others) other.Join();
  }

  void Greet(Greeted& result) { Finish(result, dialer_.Greet(result.address, deadline_)); }

  void Finish(Greeted& result, Result<Greeting> greeting) {
    result.greeting = std::move(greeting);
    has_store_ = has_store_ || result.is_store();
    --pending_;
    changed_.NotifyAll();
  }

  Runtime& runtime_;
  Dialer& dialer_;
  const Deadline deadline_;
  std::vector<Greetings> results_;  ///< By name.
  size_t pending_;                  ///< The number of lookups and greetings under way.
  bool has_store_ = false;
  Condition changed_{"greetings"};
  std::vector<Task> calls_;
};

}  // namespace

Greetings GreetAll(Runtime& runtime, Dialer& dialer, const std::vector<std::string>& addresses, Deadline deadline,
                   Duration grace) {
  std::vector<Greetings> by_name = GreetingRound(runtime, dialer, addresses, deadline).Await(grace);
  for (size_t i = 0; i < addresses.size(); ++i) {
    by_name[i] = EntriesOfName(addresses[i], by_name[i]);
    if (by_name[i].size() > 1) ORRERY_PROBE(runtime.probes, "server.join.shared_name");
  }
  return MergeEntries(by_name);
}

Result<ClusterId> CommonCluster(const Greetings& greetings) {
  const Greeted* first = nullptr;
  for (const Greeted& each : greetings) {
    if (!each.is_store()) continue;
    if (first == nullptr) first = &each;
    if (each.greeting->cluster == first->greeting->cluster) continue;
    return Status(
        StatusCode::kWrongTarget,
        fmt::format("{} is of cluster {}, and {} of cluster {}: name the stores of one cluster only", first->address,
                    first->greeting->cluster.value(), each.address, each.greeting->cluster.value()));
  }
  return first == nullptr ? ClusterId() : first->greeting->cluster;
}

std::vector<StoreAddress> StoresAmong(const Greetings& greetings, ClusterId cluster) {
  std::vector<StoreAddress> stores;
  for (const Greeted& each : greetings) {
    if (!each.is_store() || each.greeting->cluster != cluster) continue;
    stores.push_back({.store = each.greeting->store(), .address = each.address});
  }
  return stores;
}

std::string DescribeAbsentees(const Greetings& greetings) {
  std::string text;
  for (const auto& [address, greeting] : greetings) {
    if (!greeting.ok()) {
      text += fmt::format("; {}: {}", address, greeting.status().message());
    } else if (greeting->is_blank()) {
      text += fmt::format("; {}: it is blank, and waits for `orrery ctl init` or for its cluster", address);
    }
  }
  return text;
}

bool IsAnyRefused(const Greetings& greetings) {
  return std::ranges::any_of(greetings,
                             [](const Greeted& each) { return each.greeting.code() == StatusCode::kWrongTarget; });
}

}  // namespace orrery::joining
