#include "faults/recovery/write_ledger.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

constexpr size_t kKeysPerWriter = 12;
constexpr Duration kWritePatience = seconds(2);
constexpr Duration kReadPatience = seconds(5);
constexpr std::string_view kValueMark = "ledger write ";
/// Some values are too long to stand in a lock or a commit record.
constexpr uint64_t kPaddingMax = 400;

/// Zero if `text` does not begin with a value.
uint64_t NumberOf(ByteView text) {
  uint64_t number = 0;
  if (text.starts_with(kValueMark)) std::from_chars(text.data() + kValueMark.size(), text.data() + text.size(), number);
  return number;
}

bool IsListed(ByteView row, const std::vector<recovery::LossRange>& listed) {
  return std::ranges::any_of(listed, [&](const recovery::LossRange& range) {
    return row >= range.begin && (range.end.empty() || row < range.end);
  });
}

}  // namespace

WriteLedger::WriteLedger() {
  for (size_t i = 0; i < kWriters * kKeysPerWriter; ++i) {
    const KeyMode mode = i % 2 == 0 ? KeyMode::kRaw : KeyMode::kTransactional;
    const Bytes name = fmt::format("{}{:02}", kPrefix, i);
    keys_.push_back({.mode = mode, .name = name, .row = RowKey(mode, Keyspace(), name)});
  }
}

void WriteLedger::RunWriter(ClientHost& host, uint32_t writer, Random random) {
  const auto draw_key = [&] { return writer + kWriters * random.Below(kKeysPerWriter); };
  while (true) {
    host.runtime().scheduler.SleepFor(milliseconds(random.Between(5, 80)));
    const size_t first = draw_key();
    const size_t second = keys_[first].mode == KeyMode::kRaw ? first : draw_key();
    WriteOnce(host, first, second, Random(random.NextU64()), host.DeadlineIn(kWritePatience)).IgnoreError();  // Noted.
  }
}

Status WriteLedger::WriteOnce(ClientHost& host, size_t first, size_t second, Random random, Deadline deadline) {
  const uint64_t number = ++last_number_;
  const Bytes value = fmt::format("{}{};{}", kValueMark, number, Bytes(random.Below(kPaddingMax), '.'));
  keys_[first].writes[number].partner = second;
  keys_[second].writes[number].partner = first;
  Status status = keys_[first].mode == KeyMode::kRaw
                      ? host.kv().Put(keys_[first].name, value, deadline)
                      : Commit(host, {{keys_[first].name, value}, {keys_[second].name, value}}, random, deadline);
  if (status.code() == StatusCode::kUnknownOutcome) return status;
  if (status.ok() && keys_[first].mode == KeyMode::kRaw) {
    ORRERY_PROBE(host.runtime().probes, "faults.recovery.raw_acknowledged");
  }
  for (const size_t key : {first, second}) {
    keys_[key].writes[number].outcome = status.ok() ? Outcome::kAcknowledged : Outcome::kFailed;
  }
  return status;
}

Status WriteLedger::Commit(ClientHost& host, const std::map<Bytes, Bytes>& values, Random random, Deadline deadline) {
  TransactionOptions options{.lock_life = seconds(1)};
  options.pessimistic = random.Chance(0.3);
  options.async_commit = random.Chance(0.5);
  options.one_phase = random.Chance(0.5);
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Transaction> transaction, host.transactions().Begin(options, deadline));
  newest_timestamp_ = std::max(newest_timestamp_, transaction->start());
  for (const auto& [key, value] : values) ORRERY_RETURN_IF_ERROR(transaction->Put(key, value, deadline));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp committed, transaction->Commit(deadline));
  newest_timestamp_ = std::max(newest_timestamp_, committed);
  return Status::Ok();
}

void WriteLedger::NoteSurvivingEntry(ByteView bytes) {
  for (size_t at = bytes.find(kValueMark); at != ByteView::npos; at = bytes.find(kValueMark, at + 1)) {
    for (Key& key : keys_) {
      const auto write = key.writes.find(NumberOf(bytes.substr(at)));
      if (key.mode == KeyMode::kRaw && write != key.writes.end()) write->second.survives = true;
    }
  }
}

Result<std::optional<Bytes>> WriteLedger::Read(ClientHost& host, const Key& key, Deadline deadline) {
  if (key.mode == KeyMode::kRaw) return host.kv().Get(key.name, deadline);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, host.transactions().Now(deadline));
  return host.transactions().At(now).Get(key.name, deadline);
}

Result<std::map<Bytes, Bytes>> WriteLedger::ReadRows(ClientHost& host, Deadline deadline) const {
  std::map<Bytes, Bytes> rows;
  for (const Key& key : keys_) {
    const auto read = [&]() -> Status {
      ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, Read(host, key, host.DeadlineIn(kReadPatience)));
      if (value) rows[key.row] = *value;
      return Status::Ok();
    };
    ORRERY_RETURN_IF_ERROR(host.Insist(deadline, read).Wrap("reading " + key.name));
  }
  return rows;
}

Result<LawReport> WriteLedger::Judge(ClientHost& host, const std::vector<recovery::LossRange>& listed,
                                     Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const auto rows, ReadRows(host, deadline));
  for (const Key& key : keys_) {
    const auto row = rows.find(key.row);
    const std::optional<Bytes> value = row == rows.end() ? std::nullopt : std::optional(row->second);
    LawReport report = JudgeKey(key, value, listed, host.runtime().probes);
    if (report.verdict == LawReport::Verdict::kBroken) return report;
  }
  return LawReport::Holds();
}

/// A transaction with a key in a listed range may be torn in either direction, so it proves and excuses nothing.
LawReport WriteLedger::JudgeKey(const Key& key, const std::optional<Bytes>& value,
                                const std::vector<recovery::LossRange>& listed, Probes& probes) const {
  const bool is_listed = IsListed(key.row, listed);
  const auto is_safe = [&](const Write& write) { return !is_listed && !IsListed(keys_[write.partner].row, listed); };
  uint64_t acknowledged = 0;
  uint64_t required = 0;
  for (const auto& [number, write] : key.writes) {
    if (write.outcome != Outcome::kAcknowledged) continue;
    acknowledged = number;
    if (is_safe(write) || write.survives) required = number;
  }
  const uint64_t number = value ? NumberOf(*value) : 0;
  const auto found = key.writes.find(number);
  const char* const kind = key.mode == KeyMode::kRaw ? "raw" : "transactional";
  const bool is_known = found != key.writes.end();
  if (value && (!is_known || (found->second.outcome == Outcome::kFailed && is_safe(found->second)))) {
    return LawReport::Broken(
        "recovery-phantom-write",
        fmt::format("{} key {} holds \"{}\", which was never written or had failed", kind, key.name, Printable(*value)),
        kind);
  }
  // A raw write of unknown outcome may take effect after later ones.
  const bool may_be_late = key.mode == KeyMode::kRaw && is_known && found->second.outcome == Outcome::kUnknown;
  if (number < required && !may_be_late) {
    return LawReport::Broken(
        "recovery-lost-write",
        fmt::format("{} key {} holds write {} (0: none), but write {} was acknowledged and {}", kind, key.name, number,
                    required, is_listed ? "was in the survivor's log" : "the plan does not list its range"),
        kind);
  }
  if (number < acknowledged && is_listed) ORRERY_PROBE(probes, "faults.recovery.listed_write_lost");
  if (required > 0 && is_listed) ORRERY_PROBE(probes, "faults.recovery.logged_write_kept");
  if (required > 0 && !listed.empty() && !is_listed) ORRERY_PROBE(probes, "faults.recovery.unlisted_write_kept");
  return LawReport::Holds();
}

Status WriteLedger::Overwrite(ClientHost& host, Deadline deadline) {
  for (size_t i = 0; i < keys_.size(); ++i) {
    keys_[i].writes.clear();
    const auto write = [&] { return WriteOnce(host, i, i, Random(last_number_), host.DeadlineIn(kReadPatience)); };
    ORRERY_RETURN_IF_ERROR(host.Insist(deadline, write).Wrap("writing " + keys_[i].name));
  }
  return Status::Ok();
}

}  // namespace orrery::faults
