#include "raft/kv/write_memory.h"

#include <algorithm>

namespace orrery {
namespace {

enum JournalMark : uint8_t { kClock = 1, kWrite = 2, kWriteOfLastSession = 3 };
constexpr uint8_t kFailedBit = 0x80;

constexpr uint64_t Pack(uint64_t number, bool comparison_failed) {
  return number * 2 + (comparison_failed ? 1 : 0);
}

Status Malformed(std::string_view what) {
  return Status(StatusCode::kCorruption, std::string(what) + " is malformed");
}

}  // namespace

std::vector<uint64_t>::const_iterator WriteMemory::Session::Find(uint64_t number) const {
  return std::lower_bound(numbers.begin(), numbers.end(), Pack(number, false));
}

WriteMemory::Verdict WriteMemory::Session::Judge(uint64_t number) const {
  if (number < lowest) return Verdict::kNumberForgotten;
  const auto at = Find(number);
  if (at == numbers.end() || *at / 2 != number) return Verdict::kNew;
  return *at % 2 == 1 ? Verdict::kComparisonFailed : Verdict::kTookEffect;
}

void WriteMemory::Session::ForgetBelow(uint64_t number) {
  if (number <= lowest) return;
  lowest = number;
  numbers.erase(numbers.begin(), Find(number));
}

WriteMemory::Verdict WriteMemory::Judge(const WriteId& id) const {
  ORRERY_ASSERT(id.named());
  if (TooOld(id.session)) return Verdict::kSessionForgotten;
  const auto found = sessions_.find(id.session);
  if (found != sessions_.end()) return found->second.Judge(id.number);
  return sessions_.size() < kSessionsMax ? Verdict::kNew : Verdict::kTooManySessions;
}

WriteMemory::Verdict WriteMemory::Admit(const WriteId& id, bool comparison_failed) {
  ORRERY_ASSERT(id.named());
  if (TooOld(id.session)) return Verdict::kSessionForgotten;
  auto found = sessions_.find(id.session);
  if (found == sessions_.end()) {
    if (sessions_.size() >= kSessionsMax) return Verdict::kTooManySessions;
    found = sessions_.emplace(id.session, Session()).first;
  }
  Session& session = found->second;
  const Verdict verdict = session.Judge(id.number);
  if (verdict != Verdict::kNew) return verdict;
  session.ForgetBelow(id.lowest_unanswered);
  session.numbers.insert(session.Find(id.number), Pack(id.number, comparison_failed));
  ORRERY_ASSERT(session.numbers.size() <= kSessionWindow);
  return verdict;
}

void WriteMemory::TakeBack(const WriteId& id) {
  const auto found = sessions_.find(id.session);
  if (found == sessions_.end()) return;
  Session& session = found->second;
  const auto at = session.Find(id.number);
  if (at != session.numbers.end() && *at / 2 == id.number) session.numbers.erase(at);
}

bool WriteMemory::MoveClock(uint64_t ms) {
  if (ms <= clock_ms_) return false;
  clock_ms_ = ms;
  while (!sessions_.empty() && TooOld(sessions_.begin()->first)) sessions_.erase(sessions_.begin());
  return true;
}

void WriteMemory::Absorb(const WriteMemory& other) {
  MoveClock(other.clock_ms_);
  for (const auto& [name, theirs] : other.sessions_) {
    if (TooOld(name)) continue;
    Session& session = sessions_[name];
    session.ForgetBelow(theirs.lowest);
    for (const uint64_t number : theirs.numbers) {
      if (session.Judge(number / 2) == Verdict::kNew) session.numbers.insert(session.Find(number / 2), number);
    }
  }
}

void WriteMemory::EncodeTo(Encoder& encoder) const {
  encoder.Varint(clock_ms_).Varint(sessions_.size());
  for (const auto& [name, session] : sessions_) {
    encoder.Varint(name.opened_ms).Fixed64(name.random).Varint(session.lowest).Varint(session.numbers.size());
    uint64_t last = Pack(session.lowest, false);
    for (const uint64_t number : session.numbers) {
      encoder.Varint(number - last);
      last = number;
    }
  }
}

Status WriteMemory::DecodeFrom(Decoder& decoder) {
  sessions_.clear();
  clock_ms_ = decoder.Varint();
  const uint64_t count = decoder.Varint();
  for (uint64_t i = 0; i < count && decoder.ok(); ++i) {
    const uint64_t opened_ms = decoder.Varint();
    const WriteSession name{.opened_ms = opened_ms, .random = decoder.Fixed64()};
    Session session{.lowest = decoder.Varint()};
    const uint64_t numbers = decoder.Varint();
    if (session.lowest > kWriteNumberMax) return Malformed("write memory");
    uint64_t last = Pack(session.lowest, false);
    for (uint64_t k = 0; k < numbers && decoder.ok(); ++k) {
      const uint64_t step = decoder.Varint();
      const bool in_window = step < 2 * kSessionWindow && (last + step) / 2 - session.lowest < kSessionWindow;
      const bool ascends = k == 0 || (last + step) / 2 > last / 2;
      if (!in_window || !ascends) return Malformed("write memory");
      session.numbers.push_back(last += step);
    }
    const bool in_order = sessions_.empty() || sessions_.rbegin()->first < name;
    if (!in_order || TooOld(name)) return Malformed("write memory");
    sessions_.emplace_hint(sessions_.end(), name, std::move(session));
  }
  return decoder.Finish("write memory");
}

void WriteJournal::AddWrite(const WriteId& id, bool comparison_failed) {
  const bool names_session = bytes_.empty() || id.session != last_;
  Encoder encoder(bytes_);
  encoder.Fixed8((names_session ? kWrite : kWriteOfLastSession) | (comparison_failed ? kFailedBit : 0));
  if (names_session) encoder.Varint(id.session.opened_ms).Fixed64(id.session.random);
  encoder.Varint(id.number).Varint(id.number - id.lowest_unanswered);
  last_ = id.session;
}

void WriteJournal::AddClock(uint64_t ms) {
  Encoder(bytes_).Fixed8(kClock).Varint(ms);
}

void WriteJournal::Clear() {
  bytes_.clear();
  last_ = WriteSession();
}

Status WriteJournal::Replay(ByteView journal, WriteMemory& memory) {
  Decoder decoder(journal);
  WriteId id;
  while (decoder.ok() && !decoder.AtEnd()) {
    const uint8_t mark = decoder.Fixed8();
    if (mark == kClock) {
      memory.MoveClock(decoder.Varint());
      continue;
    }
    if ((mark & ~kFailedBit) == kWrite) {
      id.session.opened_ms = decoder.Varint();
      id.session.random = decoder.Fixed64();
    } else if ((mark & ~kFailedBit) != kWriteOfLastSession) {
      return Malformed("write journal");
    }
    id.number = decoder.Varint();
    const uint64_t ahead = decoder.Varint();
    if (!decoder.ok() || id.number <= ahead) return Malformed("write journal");
    id.lowest_unanswered = id.number - ahead;
    if (!CheckWriteId(id).ok()) return Malformed("write journal");
    const bool comparison_failed = (mark & kFailedBit) != 0;
    if (memory.Admit(id, comparison_failed) != WriteMemory::Verdict::kNew) return Malformed("write journal");
  }
  return decoder.Finish("write journal");
}

}  // namespace orrery
