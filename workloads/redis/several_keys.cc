#include <algorithm>
#include <sstream>

#include "client/kv_client.h"
#include "client/pd_client.h"
#include "client/txn/region_caller.h"
#include "workloads/redis/redis_workload.h"

// The operations of RedisWorkload that are about several keys.

namespace orrery {
namespace {

constexpr std::string_view kShelf = "shelf";
constexpr std::string_view kTicket = "ticket";
constexpr std::string_view kRace = "race";
constexpr std::string_view kPipeline = "pipe";
/// So many connections send their pipelines to one store at the same moment, which has them share transactions.
constexpr size_t kPipelines = 4;
/// See docs/internals/redis-layout.md.
constexpr char kFirstDatabase[] = "redis/00/";

Bytes JournalOf(const Bytes& shelf) {
  return shelf + "/journal";
}

std::vector<uint64_t> NumbersIn(const Bytes& text) {
  std::vector<uint64_t> numbers;
  std::istringstream words(text);
  for (uint64_t number = 0; words >> number;) numbers.push_back(number);
  return numbers;
}

Status SendTogether(RedisVisit& visit, RedisCommands commands, Deadline deadline) {
  commands.insert(commands.begin(), RedisWords{"MULTI"});
  commands.push_back({"EXEC"});
  return visit.Send(commands, deadline);
}

/// What EXEC says about so many commands.
Result<RedisAnswer> TakeTogether(RedisVisit& visit, size_t commands, Deadline deadline) {
  for (size_t i = 0;; ++i) {
    ORRERY_ASSIGN_OR_RETURN(RedisAnswer answer, visit.TakeAnswer(deadline));
    ORRERY_RETURN_IF_ERROR(answer.Outcome());
    if (i > commands) return answer;
  }
}

/// An answer for each. A single command goes without MULTI.
Result<std::vector<RedisAnswer>> AskAsOne(RedisVisit& visit, const RedisCommands& commands, Deadline deadline) {
  if (commands.size() == 1) {
    ORRERY_ASSIGN_OR_RETURN(RedisAnswer answer, visit.Ask(commands.front(), deadline));
    return std::vector<RedisAnswer>(1, answer);
  }
  ORRERY_RETURN_IF_ERROR(SendTogether(visit, commands, deadline));
  ORRERY_ASSIGN_OR_RETURN(RedisAnswer answer, TakeTogether(visit, commands.size(), deadline));
  if (answer.parts.size() == commands.size()) return std::move(answer.parts);
  return Status(StatusCode::kCorruption, "unexpected reply to EXEC: " + answer.ToString());
}

Status Transact(RedisVisit& visit, ShelfLaw& law, uint64_t number, const RedisCommands& commands, bool writes,
                Deadline deadline) {
  law.Asked(number, commands, writes);
  const Result<std::vector<RedisAnswer>> answers = AskAsOne(visit, commands, deadline);
  if (answers.ok()) law.Answered(number, *answers);
  if (answers.code() == StatusCode::kTimeout) law.Refused(number);
  return answers.status();
}

/// Sends `reads` at once and without MULTI, so each is a look of its own. They get numbers that derive from `number`.
Status ReadInPipeline(RedisVisit& visit, ShelfLaw& law, uint64_t number, const RedisCommands& reads,
                      Deadline deadline) {
  const auto number_of = [number](uint64_t place) { return number | place << 48; };
  for (size_t i = 0; i < reads.size(); ++i) law.Asked(number_of(i), {reads[i]}, false);
  ORRERY_RETURN_IF_ERROR(visit.Send(reads, deadline));
  for (size_t i = 0; i < reads.size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer answer, visit.TakeAnswer(deadline));
    ORRERY_RETURN_IF_ERROR(answer.Outcome());
    law.Answered(number_of(i), {answer});
  }
  return Status::Ok();
}

/// All that can be known of a shelf.
RedisCommands Inventory(const Bytes& shelf) {
  RedisCommands commands = {RedisWords{"STRLEN", JournalOf(shelf)}};
  for (const RedisWords& read : ShelfReads(shelf)) {
    commands.push_back(read);
    commands.push_back({"PEXPIRETIME", read[1]});
  }
  return commands;
}

}  // namespace

Status RedisWorkload::ChangeShelf(const WorkloadClient& client, const Operation& operation, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, Visit(client, operation, deadline));
  const Bytes shelf = Key(kShelf, operation.key);
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  Random draws(operation.detail);
  RedisCommands commands;
  for (const RedisWords& words : DrawShelfCommands(shelf, draws)) {
    // What is about to be deleted may as well be a string for a moment.
    if (words[0] == "DEL" && draws.Chance(0.5)) commands.push_back({"MSET", words[1], "1"});
    commands.push_back(words);
  }
  commands.push_back({"APPEND", JournalOf(shelf), std::to_string(number) + " "});
  return Transact(visit, shelves_[operation.key], number, commands, true, deadline);
}

Status RedisWorkload::LookAtShelf(const WorkloadClient& client, const Operation& operation, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, Visit(client, operation, deadline));
  const Bytes shelf = Key(kShelf, operation.key);
  Random draws(operation.detail);
  const RedisCommands reads = ShelfReads(shelf);
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  if (draws.Split("pipeline").Chance(0.3))
    return ReadInPipeline(visit, shelves_[operation.key], number, reads, deadline);
  const RedisCommands commands =
      draws.Chance(0.4) ? Inventory(shelf) : RedisCommands(1, reads[draws.Below(reads.size())]);
  return Transact(visit, shelves_[operation.key], number, commands, false, deadline);
}

Status RedisWorkload::FinishShelf(RedisVisit& visit, uint64_t number, Deadline deadline) {
  const Bytes shelf = Key(kShelf, number);
  ShelfLaw law = shelves_[number];  // A look counts only with a journal that was read after it.
  ORRERY_RETURN_IF_ERROR(Transact(visit, law, 0, Inventory(shelf), false, deadline));
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer journal, visit.Ask({"GET", JournalOf(shelf)}, deadline));
  law.Ended(NumbersIn(journal.text));
  shelves_[number] = std::move(law);
  return Status::Ok();
}

/// Shelves are too small to be split for their size.
Status RedisWorkload::SplitShelf(WorkloadClient& client, const Operation& operation, Deadline deadline) {
  Random draws(operation.detail);
  const RedisCommands reads = ShelfReads(Key(kShelf, operation.key));
  Bytes border = kFirstDatabase + reads[draws.Below(reads.size())][1];
  if (draws.Chance(0.5)) border += Bytes("\0r", 2);  // Between a record and its rows.
  const Bytes row = TxnRow(border);
  ORRERY_ASSIGN_OR_RETURN(const auto regions, client.kv.Regions(row, row + '\0', deadline));
  if (regions.empty()) return Status(StatusCode::kTimeout, "could not find the region of the test keys");
  const Status asked = client.pd->ChangeRegion({.region = regions.front().region.id, .keys = {row}}, deadline);
  // A change that waits for a faulty store keeps the region busy until the placement driver finds that store silent.
  const bool has_fault = client.observer != nullptr && client.observer->LongestCalm(seconds(1)) < seconds(1);
  if (asked.code() == StatusCode::kAlreadyExists && has_fault) return client.Explain(RefusalCause::kConflict, asked);
  return AsFailure(asked);  // The region may be busy for a moment, or have that border already.
}

Status RedisWorkload::SendPipelines(const WorkloadClient& client, const Operation& operation, Deadline deadline) {
  Random draws(operation.detail);
  std::vector<std::pair<RedisVisit, RedisCommands>> pipelines;
  for (size_t i = 0; i < kPipelines; ++i) {
    ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, Visit(client, operation, deadline));
    const Bytes shelf = Key(kPipeline, ValueNumber(client.index, operation.ordinal) * kPipelines + i);
    const auto draw = i == 0 ? DrawShelfCommands : i == 1 ? DrawMemberCommands : DrawStringCommands;
    pipelines.emplace_back(std::move(visit), draw(shelf, draws));
  }
  for (auto& [visit, commands] : pipelines) ORRERY_RETURN_IF_ERROR(visit.Send(commands, deadline));
  Status outcome;
  for (auto& [visit, commands] : pipelines) {
    for (std::vector<RedisAnswer> answers; answers.size() < commands.size();) {
      ORRERY_ASSIGN_OR_RETURN(RedisAnswer answer, visit.TakeAnswer(deadline));
      if (outcome.ok()) outcome = RedisRefusalIn(answer);
      answers.push_back(std::move(answer));
      if (wrong_pipeline_.empty()) wrong_pipeline_ = JudgePipeline(commands, answers);
    }
  }
  ORRERY_RETURN_IF_ERROR(outcome);
  return draws.Chance(0.5) ? RaceForField(client, operation, deadline) : RaceForPair(client, operation, deadline);
}

/// One client sets two distant keys together, while another one reads both in a pipeline.
Status RedisWorkload::RaceForPair(const WorkloadClient& client, const Operation& operation, Deadline deadline) {
  constexpr int kRounds = 3;
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  const Bytes low = Key("a-pair", number);
  const Bytes high = Key("z-pair", number);
  const RedisCommands reads(4, {"MGET", low, high});
  ORRERY_ASSIGN_OR_RETURN(RedisVisit writer, Visit(client, operation, deadline));
  ORRERY_ASSIGN_OR_RETURN(RedisVisit reader, Visit(client, operation, deadline));
  for (int round = 0; round < kRounds; ++round) {
    ORRERY_RETURN_IF_ERROR(reader.Send(reads, deadline));
    const Bytes value = std::to_string(round);
    ORRERY_RETURN_IF_ERROR(writer.Ask({"MSET", low, value, high, value}, deadline).status());
    for (size_t i = 0; i < reads.size(); ++i) {
      ORRERY_ASSIGN_OR_RETURN(const RedisAnswer both, reader.TakeAnswer(deadline));
      ORRERY_RETURN_IF_ERROR(both.Outcome());
      if (!wrong_pipeline_.empty() || (both.parts.size() == 2 && both.parts[0].text == both.parts[1].text)) continue;
      wrong_pipeline_ =
          "MGET " + low + " " + high + " returned " + both.ToString() + ", but they are always set together";
    }
  }
  return Status::Ok();
}

/// Clients of two stores increment one field at the same time, so that their batches conflict.
Status RedisWorkload::RaceForField(const WorkloadClient& client, const Operation& operation, Deadline deadline) {
  constexpr size_t kRacers = 6;
  constexpr size_t kRounds = 3;
  const Bytes key = Key(kRace, ValueNumber(client.index, operation.ordinal));
  const RedisCommands increment = {{"HINCRBY", key, "field", "1"}};
  std::vector<RedisVisit> racers;
  while (racers.size() < kRacers) {
    ORRERY_ASSIGN_OR_RETURN(RedisVisit visit,
                            Visit(client, {.ordinal = operation.ordinal + racers.size() % 2}, deadline));
    racers.push_back(std::move(visit));
  }
  for (RedisVisit& racer : racers) ORRERY_RETURN_IF_ERROR(racer.Send(increment, deadline));
  std::set<int64_t> reached;
  for (size_t i = 0; i < kRounds * kRacers; ++i) {
    RedisVisit& racer = racers[i % kRacers];
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer answer, racer.TakeAnswer(deadline));
    ORRERY_RETURN_IF_ERROR(answer.Outcome());
    const auto sent = static_cast<int64_t>(std::min(i + kRacers, kRounds * kRacers));
    if ((answer.number < 1 || answer.number > sent || !reached.insert(answer.number).second) &&
        wrong_pipeline_.empty()) {
      wrong_pipeline_ = "one of " + std::to_string(sent) + " increments of " + key + " returned " + answer.ToString() +
                        ", which is out of range or was returned before";
    }
    if (i + kRacers < kRounds * kRacers) ORRERY_RETURN_IF_ERROR(racer.Send(increment, deadline));
  }
  return Status::Ok();
}

/// Two rivals watch two keys, and each writes one more than the greater to a key of its own: only WATCH parts them.
Status RedisWorkload::DrawTickets(const WorkloadClient& client, const Operation& operation, Deadline deadline) {
  const Bytes keys[] = {Key(kTicket, 2 * operation.key), Key(kTicket, 2 * operation.key + 1)};
  std::vector<std::pair<RedisVisit, uint64_t>> rivals;
  for (Operation at = operation; rivals.size() < std::size(keys); at.ordinal += operation.detail) {
    ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, Visit(client, at, deadline));
    ORRERY_RETURN_IF_ERROR(visit.Ask({"WATCH", keys[0], keys[1]}, deadline).status());
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer both, visit.Ask({"MGET", keys[0], keys[1]}, deadline));
    uint64_t last = 0;
    for (const RedisAnswer& part : both.parts) {
      for (const uint64_t ticket : NumbersIn(part.text)) last = std::max(last, ticket);
    }
    rivals.emplace_back(std::move(visit), last + 1);
  }
  for (size_t i = 0; i < rivals.size(); ++i) {
    auto& [visit, ticket] = rivals[i];
    ORRERY_RETURN_IF_ERROR(SendTogether(visit, {{"SET", keys[i], std::to_string(ticket)}}, deadline));
  }
  for (auto& [visit, ticket] : rivals) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer answer, TakeTogether(visit, 1, deadline));
    if (answer.kind == RedisAnswer::Kind::kNothing || tickets_[operation.key].insert(ticket).second) continue;
    if (ticket_twice_.empty())
      ticket_twice_ = "two clients that watched " + keys[0] + " both got number " + std::to_string(ticket);
  }
  return Status::Ok();
}

}  // namespace orrery
