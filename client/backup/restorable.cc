#include "client/backup/restorable.h"

#include <fmt/core.h>

#include <algorithm>

#include "runtime/base/utc_text.h"

namespace orrery::backup {
namespace {

Status LoadIntervals(History& history) {
  ORRERY_ASSIGN_OR_RETURN(history.intervals, history.log.List());
  for (const IntervalName& name : history.intervals) {
    if (!name.is_incomplete) continue;
    const Result<Interval> interval = history.log.Load(name);
    if (interval.code() == StatusCode::kCorruption) {
      history.incomplete.push_back({.first = name.from.Next(), .last = name.to});
      continue;
    }
    ORRERY_RETURN_IF_ERROR(interval.status());
    history.incomplete.insert(history.incomplete.end(), interval->incomplete.begin(), interval->incomplete.end());
  }
  std::ranges::stable_sort(history.incomplete, {}, &Gap::first);
  return Status::Ok();
}

bool IsWithin(Timestamp at, const std::vector<TimeSpan>& spans) {
  return std::ranges::any_of(spans, [at](const TimeSpan& span) { return span.first <= at && at <= span.last; });
}

std::string CauseOfGap(Timestamp at, const std::vector<Gap>& gaps) {
  const auto gap = std::ranges::find_if(gaps, [at](const Gap& one) { return one.first <= at && at <= one.last; });
  if (gap == gaps.end()) return "for which no changes are stored";
  std::string cause = "whose history a range deletion has erased";
  if (!gap->keyspace.empty()) cause += " in keyspace " + Printable(gap->keyspace) + " (--keyspace restores others)";
  return cause;
}

}  // namespace

void History::LimitTo(const std::string& keyspace) {
  std::erase_if(incomplete, [&keyspace](const Gap& gap) { return !gap.keyspace.empty() && gap.keyspace != keyspace; });
}

std::vector<IntervalName> History::Chain(const BaseBackup& base, Timestamp to) const {
  std::vector<IntervalName> chain;
  Timestamp reached = base.at;
  for (const IntervalName& name : intervals) {
    if (name.from > reached || reached >= to) break;
    if (name.to <= reached) continue;
    chain.push_back(name);
    reached = name.to;
  }
  return chain;
}

std::vector<TimeSpan> History::Restorable(const std::string& only) const {
  std::vector<TimeSpan> covered;
  for (const BaseBackup& base : bases) {
    if (!only.empty() && base.id != only) continue;
    const std::vector<IntervalName> chain = Chain(base, Timestamp(UINT64_MAX));
    if (!chain.empty() && base.whole_at <= chain.back().to) covered.push_back({base.whole_at, chain.back().to});
  }
  std::ranges::sort(covered, {}, &TimeSpan::first);
  std::vector<TimeSpan> spans;
  const auto add = [&spans](Timestamp first, Timestamp last) {
    if (first > last) return;
    if (spans.empty() || spans.back().last.Next() < first) return spans.push_back({first, last});
    spans.back().last = std::max(spans.back().last, last);
  };
  for (TimeSpan rest : covered) {
    if (!spans.empty()) rest.first = std::max(rest.first, spans.back().last);
    for (const Gap& gap : incomplete) {
      if (gap.last < rest.first || gap.first > rest.last) continue;
      add(rest.first, gap.first.Previous());
      rest.first = gap.last.Next();
    }
    add(rest.first, rest.last);
  }
  return spans;
}

Result<BaseBackup> History::BaseFor(Timestamp to, const std::string& only) const {
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if ((only.empty() || base->id == only) && IsWithin(to, Restorable(base->id))) return *base;
  }
  const std::vector<TimeSpan> spans = InWholeMilliseconds(Restorable(only));
  const auto later = std::ranges::find_if(spans, [to](const TimeSpan& span) { return span.first > to; });
  std::string why = "no changes follow " + (only.empty() ? "its backups" : "backup " + Printable(only)) +
                    ": see `orrery backup follow`";
  if (later != spans.end() && later != spans.begin()) {
    why = fmt::format("it lies in a gap, {}; the nearest restorable times are {} and {}", CauseOfGap(to, incomplete),
                      MomentText(later[-1].last), MomentText(later->first));
  } else if (!spans.empty()) {
    why = later == spans.end() ? "the latest restorable time is " + MomentText(spans.back().last)
                               : "the earliest restorable time is " + MomentText(later->first);
  }
  return Status(StatusCode::kNotFound, fmt::format("{} cannot be restored to {}: {}", subject, MomentText(to), why));
}

std::set<std::string> History::BasesNeededFrom(Timestamp from) const {
  std::set<std::string> ids;
  bool is_reached = false;
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (base->whole_at > from) {
      ids.insert(base->id);  // It may have begun long before `from`.
    } else if (!is_reached) {
      const std::vector<IntervalName> chain = Chain(*base, from);
      is_reached = !chain.empty() && chain.back().to >= from;
      if (is_reached) ids.insert(base->id);
    }
  }
  return ids;
}

Status History::CheckContiguous() const {
  Timestamp reached = bases.empty() ? Timestamp(UINT64_MAX) : bases.front().at;
  for (const IntervalName& name : intervals) {
    if (name.from > reached && name.from != name.to) {
      return {StatusCode::kCorruption, fmt::format("the changes from {} to {} are missing, before {}",
                                                   MomentText(reached), MomentText(name.from), name.object)};
    }
    reached = std::max(reached, name.to);
  }
  return Status::Ok();
}

Result<std::vector<History>> LoadHistories(Repository& repository) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, repository.List());
  std::vector<History> histories;
  for (const BackupName& name : names) {
    if (!name.finished) continue;
    const Result<Manifest> manifest = repository.Load(name);
    if (manifest.code() == StatusCode::kCorruption || manifest.code() == StatusCode::kVersionMismatch) continue;
    ORRERY_RETURN_IF_ERROR(manifest.status());
    if (manifest->kind != SourceKind::kCluster || manifest->saved_ms == 0) continue;
    if (!AreFinished(manifest->Needs(), names)) continue;
    const ChangeLog log(repository, manifest->source, manifest->scope, manifest->history);
    const auto known = std::ranges::find_if(histories, [&](const History& one) { return one.log.id() == log.id(); });
    History& history =
        known != histories.end() ? *known : histories.emplace_back(History{.log = log, .subject = manifest->Subject()});
    history.bases.push_back({.id = name.id,
                             .at = manifest->at,
                             .whole_at = MakeTimestamp(manifest->saved_ms, 0),
                             .needs = manifest->Needs()});
  }
  for (History& history : histories) {
    std::ranges::stable_sort(history.bases, {}, &BaseBackup::at);
    ORRERY_RETURN_IF_ERROR(LoadIntervals(history));
  }
  return histories;
}

Result<uint64_t> VerifyChanges(Runtime& runtime, Repository& repository, const History& history, const BaseBackup& base,
                               const JobOptions& options) {
  History later = history;
  later.bases = {base};
  ORRERY_RETURN_IF_ERROR(later.CheckContiguous());
  const std::vector<IntervalName> chain = history.Chain(base, Timestamp(UINT64_MAX));
  Pace pace(runtime, options, "verifying changes", 0);
  uint64_t bytes = 0;
  const auto read = [&](size_t index) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const Interval interval, OffLoop(runtime, [&] { return history.log.Load(chain[index]); }));
    for (const Chunk& chunk : interval.chunks) {
      ORRERY_RETURN_IF_ERROR(OffLoop(runtime, [&] { return repository.ReadChunk(chunk).status(); }));
      bytes += chunk.bytes;
      ORRERY_RETURN_IF_ERROR(pace.Moved(chunk.bytes));
    }
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(ForEachIndex(runtime, chain.size(), options.concurrency, read));
  return bytes;
}

std::vector<TimeSpan> InWholeMilliseconds(std::vector<TimeSpan> spans) {
  for (TimeSpan& span : spans) {
    span.first = MakeTimestamp(PhysicalMs(span.first) + (Logical(span.first) == 0 ? 0 : 1), 0);
    span.last = MakeTimestamp(PhysicalMs(span.last), 0);
  }
  std::erase_if(spans, [](const TimeSpan& span) { return span.first > span.last; });
  return spans;
}

std::string MomentText(Timestamp timestamp) {
  const std::string seconds = UtcText(PhysicalMs(timestamp));
  return fmt::format("{}.{:03} UTC", seconds.substr(0, seconds.rfind(' ')), PhysicalMs(timestamp) % 1000);
}

}  // namespace orrery::backup
