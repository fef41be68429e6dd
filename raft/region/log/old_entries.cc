#include "raft/region/log/old_entries.h"

#include <algorithm>
#include <utility>

#include "runtime/base/tunable_size.h"
#include "storage/key_codec.h"

namespace orrery {
namespace {

/// However small appends are, a follower does not wait for the disk before each.
constexpr TunableSize kOldEntriesBytesMin("size.region.fetched_bytes", size_t{256} << 10);

}  // namespace

std::vector<raft::Entry> OldEntries::Read(Engine& engine, RegionId region, const Wish& wish) {
  const Result<std::vector<Bytes>> values =
      engine.ReadEntries(region, wish.begin, wish.end, std::max(wish.bytes_max, kOldEntriesBytesMin.Get()));
  std::vector<raft::Entry> entries;
  if (!values.ok()) return entries;
  entries.reserve(values->size());
  for (const Bytes& value : *values) {
    const LogIndex index = wish.begin + entries.size();
    const Result<StoredEntry> stored = DecodeEntry(region, index, value);
    if (!stored.ok()) break;
    entries.push_back(raft::Entry{.term = stored->term,
                                  .index = index,
                                  .kind = static_cast<raft::EntryKind>(stored->kind),
                                  .payload = Payload(stored->payload)});
  }
  return entries;
}

bool OldEntries::Want(const Wish& wish) {
  const auto found = std::ranges::find_if(stretches_, [&](const Stretch& each) { return each.Covers(wish.begin); });
  if (found != stretches_.end()) return found->state >= State::kRead;
  stretches_.push_back({.wish = wish});
  return false;
}

std::optional<OldEntries::Wish> OldEntries::TakeWish() {
  const auto found = std::ranges::find(stretches_, State::kWished, &Stretch::state);
  if (found == stretches_.end()) return std::nullopt;
  found->state = State::kReading;
  return found->wish;
}

void OldEntries::OnRead(LogIndex begin, std::vector<raft::Entry> entries) {
  const auto found = std::ranges::find_if(
      stretches_, [begin](const Stretch& each) { return each.state == State::kReading && each.wish.begin == begin; });
  if (found == stretches_.end()) return;  // An earlier replica of the region asked.
  found->state = State::kRead;
  found->entries = std::move(entries);
}

bool OldEntries::Take(const GroupLog& log, const Wish& wish, std::vector<raft::Entry>& out) {
  const auto found = std::ranges::find_if(
      stretches_, [&](const Stretch& each) { return each.state >= State::kRead && each.Covers(wish.begin); });
  if (found == stretches_.end()) return false;
  const size_t first = wish.begin - found->wish.begin;
  size_t next = first;
  for (size_t bytes = 0; next < found->entries.size() && found->entries[next].index < wish.end; ++next) {
    const raft::Entry& entry = found->entries[next];
    bytes += entry.ByteSize();
    if (next > first && bytes > wish.bytes_max) break;
    // Another leader may have replaced it since. Entries with the same index and term are the same.
    const Result<Term> term = log.TermAt(entry.index);
    if (!term.ok() || *term != entry.term) break;
    out.push_back(entry);
  }
  found->state = State::kRead;
  // A stretch as large as an append serves one. What is left of it would only make the next append small.
  const bool is_used_up = next == found->entries.size() || wish.bytes_max >= kOldEntriesBytesMin.Get();
  if (next == first || is_used_up) stretches_.erase(found);
  return next > first;
}

void OldEntries::Tick() {
  std::erase_if(stretches_, [](const Stretch& each) { return each.state == State::kUnused; });
  for (Stretch& stretch : stretches_) {
    if (stretch.state == State::kRead) stretch.state = State::kUnused;
  }
}

void OldEntries::Rest() {
  std::erase_if(stretches_, [](const Stretch& each) { return each.state >= State::kRead; });
}

}  // namespace orrery
