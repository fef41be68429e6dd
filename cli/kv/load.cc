#include "cli/kv/load.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <vector>

#include "cli/common/output.h"
#include "cli/kv/record_pass.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

/// Keys that differ and are remembered, in case that a later record of theirs is what the cluster holds.
constexpr size_t kDifferencesMax = 100'000;

constexpr size_t kLoadBatchBytes = size_t{64} << 10;

Status PutTogether(Session& session, std::span<const Record> records, Deadline deadline) {
  if (records.size() == 1) return session.kv.Put(records.front().key, records.front().value, deadline);
  std::vector<KeyValue> pairs;
  pairs.reserve(records.size());
  for (const Record& record : records) pairs.push_back({record.key, record.value});
  return session.kv.PutTogether(std::move(pairs), deadline);
}

/// Makes one write for each region.
Status PutAll(Session& session, std::span<const Record> records) {
  while (!records.empty()) {
    std::vector<ByteView> keys;
    for (const Record& record : records) keys.emplace_back(record.key);
    const Result<size_t> count = session.kv.CountInFirstRegion(keys, session.deadline());
    if (!count.ok()) return count.status().Wrap("key " + Printable(keys.front()));
    ORRERY_RETURN_IF_ERROR(PutInParts(
        std::bind_front(PutTogether, std::ref(session)), records.first(*count), [&] { return session.deadline(); },
        session.runtime.clock));
    records = records.subspan(*count);
  }
  return Status::Ok();
}

/// "in 0.1 s (120 records/s)".
std::string Account(Session& session, Instant start, uint64_t records) {
  const double elapsed = std::max(static_cast<double>((session.runtime.clock.Now() - start).count()) / 1e9, 1e-3);
  return fmt::format("in {:.1f} s ({:.0f} records/s)", elapsed, static_cast<double>(records) / elapsed);
}

/// Compares records with what the cluster holds; the last of a key decides.
class Comparison {
 public:
  explicit Comparison(Session& session) : session_(session) {}

  Status Add(const Record& record) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> found, session_.kv.Get(record.key, session_.deadline()));
    if (found == record.value) {
      differences_.erase(record.key);
      return Status::Ok();
    }
    differences_[record.key] = found ? "holds another value" : "is absent";
    return differences_.size() < kDifferencesMax ? Status::Ok() : Verdict();
  }

  /// kConflict if any key differs.
  Status Verdict() const {
    if (differences_.empty()) return Status::Ok();
    const auto& [key, how] = *differences_.begin();
    return Status(StatusCode::kConflict,
                  fmt::format("{} keys differ, among them: key {} {}", differences_.size(), Printable(key), how));
  }

 private:
  Session& session_;
  std::map<Bytes, const char*> differences_;
};

}  // namespace

Status PutInParts(const PutRecords& put, std::span<const Record> records, const std::function<Deadline()>& deadline,
                  Clock& clock, bool maybe_written) {
  const Deadline until = deadline();
  Status status = put(records, until);
  maybe_written |= status.code() == StatusCode::kUnknownOutcome;
  while (status.code() == StatusCode::kUnknownOutcome && !until.PassedAt(clock.Now())) status = put(records, until);
  if (status.ok()) return status;
  if (records.size() == 1 || until.PassedAt(clock.Now())) {
    // What refuses this attempt says nothing about an earlier one.
    if (maybe_written) status = Status(StatusCode::kUnknownOutcome, std::string(status.message()));
    const std::string others = records.size() > 1 ? fmt::format(" and {} more", records.size() - 1) : "";
    return status.Wrap("key " + Printable(records.front().key) + others);
  }
  ORRERY_RETURN_IF_ERROR(PutInParts(put, records.first(records.size() / 2), deadline, clock, maybe_written));
  return PutInParts(put, records.subspan(records.size() / 2), deadline, clock, maybe_written);
}

Status LoadFile(Session& session, const LoadOptions& options) {
  const Instant start = session.runtime.clock.Now();
  RecordPass pass(session, options, "loading");
  const Status status = pass.RunInBatches(std::bind_front(PutAll, std::ref(session)), kLoadBatchBytes);
  if (!status.ok()) {
    if (pass.records() > 0) Print(stderr, "({} records were written before that)\n", pass.records());
    return status;
  }
  Print("loaded {} records, {} bytes, {}\n", pass.records(), pass.bytes(), Account(session, start, pass.records()));
  return Status::Ok();
}

Status VerifyFile(Session& session, const LoadOptions& options) {
  const Instant start = session.runtime.clock.Now();
  RecordPass pass(session, options, "verifying");
  Comparison comparison(session);
  ORRERY_RETURN_IF_ERROR(pass.Run([&](const Record& record) { return comparison.Add(record); }));
  ORRERY_RETURN_IF_ERROR(comparison.Verdict());
  Print("verified {} records, all equal, {}\n", pass.records(), Account(session, start, pass.records()));
  return Status::Ok();
}

}  // namespace orrery::cli
