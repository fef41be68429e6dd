#include "cli/kv/shell.h"

#include <unistd.h>

#include <algorithm>
#include <iterator>

#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "cli/common/text_input.h"
#include "cli/ctl/control.h"
#include "cli/kv/answers.h"
#include "cli/kv/scan.h"
#include "cli/kv/shell_transaction.h"
#include "runtime/base/escape.h"
#include "runtime/base/hex.h"
#include "runtime/base/parse_digits.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

using Words = std::vector<std::string>;

constexpr uint64_t kScanRows = 20;
constexpr std::string_view kHelp =
    "get KEY | put KEY VALUE [SECONDS TO LIVE] | del KEY | cas KEY OLD NEW (- for absent) | ttl KEY\n"
    "scan [PREFIX [LIMIT]] | checksum [PREFIX] | delete-range FIRST END\n"
    "members | status | help | quit\n";

std::optional<Bytes> OrAbsent(const std::string& word) {
  return word == "-" ? std::nullopt : std::optional<Bytes>(word);
}

Status ShellGet(Session& session, const Words& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 2, 2));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, session.kv.Get(words[1], session.deadline()));
  PrintShellValue(session, words[1], value);
  return Status::Ok();
}

Result<uint64_t> PositiveNumber(std::string_view what, const std::string& word) {
  if (const uint64_t number = ParseDigits<uint64_t>(word).value_or(0); number != 0) return number;
  return Status(StatusCode::kInvalidArgument, std::string(what) + " " + word + " is not a positive number");
}

Status ShellPut(Session& session, const Words& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 3, 4));
  uint64_t ttl_s = 0;
  if (words.size() > 3) {
    ORRERY_ASSIGN_OR_RETURN(ttl_s, PositiveNumber("time to live", words[3]));
  }
  return session.kv.Put(words[1], words[2], session.deadline(), ttl_s);
}

Status ShellTtl(Session& session, const Words& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 2, 2));
  ORRERY_ASSIGN_OR_RETURN(const TimeToLive ttl, session.kv.GetTtl(words[1], session.deadline()));
  PrintAnswer(session, TtlJson(words[1], ttl), ttl.found ? DescribeTtl(ttl) : "(absent)");
  return Status::Ok();
}

Status ShellChecksum(Session& session, const Words& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 1, 2));
  const ScanRequest range = PrefixRange(words.size() > 1 ? words[1] : "");
  ORRERY_ASSIGN_OR_RETURN(const RangeChecksum sum, session.kv.Checksum(range.start, range.end, session.deadline()));
  PrintChecksum(session, sum);
  return Status::Ok();
}

Status ShellDeleteRange(Session& session, const Words& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 3, 3));
  return session.kv.DeleteRange(words[1], words[2], session.deadline());
}

Status ShellDelete(Session& session, const Words& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 2, 2));
  return session.kv.Delete(words[1], session.deadline());
}

Status ShellSwap(Session& session, const Words& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 4, 4));
  ORRERY_ASSIGN_OR_RETURN(
      const KvClient::SwapOutcome outcome,
      session.kv.CompareAndSwap(words[1], OrAbsent(words[2]), OrAbsent(words[3]), session.deadline()));
  PrintAnswer(session, SwapJson(outcome),
              outcome.swapped ? "swapped" : "not swapped: " + outcome.current.value_or("(absent)"));
  return Status::Ok();
}

Status ShellScan(Session& session, const Words& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 1, 3));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t limit, ScanLimit(words));
  ORRERY_ASSIGN_OR_RETURN(const bool more, ScanRange(session, PrefixRange(words.size() > 1 ? words[1] : ""), limit,
                                                     [&session](const KeyValue& pair) {
                                                       PrintShellPair(session, pair);
                                                       return OutputStatus();
                                                     }));
  if (more) PrintAnswer(session, {{"more", true}}, "(more; scan PREFIX LIMIT)");
  return Status::Ok();
}

/// The byte of "x4f...", as Printable() writes those that are no ASCII.
std::optional<char> HexByte(std::string_view escape) {
  if (escape.size() < 3 || escape[0] != 'x') return std::nullopt;
  const std::optional<Bytes> byte = FromHex(escape.substr(1, 2));
  return byte ? std::optional(byte->front()) : std::nullopt;
}

Status Execute(Session& session, const Words& words) {
  if (words[0] == "get") return ShellGet(session, words);
  if (words[0] == "put") return ShellPut(session, words);
  if (words[0] == "del") return ShellDelete(session, words);
  if (words[0] == "cas") return ShellSwap(session, words);
  if (words[0] == "ttl") return ShellTtl(session, words);
  if (words[0] == "scan") return ShellScan(session, words);
  if (words[0] == "checksum") return ShellChecksum(session, words);
  if (words[0] == "delete-range") return ShellDeleteRange(session, words);
  if (words[0] == "members") return PrintCluster(session, session.json, session.deadline());
  if (words[0] == "status") return PrintStatus(session, session.json, session.deadline());
  if (words[0] == "help") {
    Print(session.json ? stderr : stdout, "{}{}", kHelp, ShellTransaction::kHelp);
    return Status::Ok();
  }
  return Status(StatusCode::kInvalidArgument, "no command \"" + words[0] + "\"; try help");
}

/// Those that succeed without anything to tell.
bool IsSilent(const std::string& verb) {
  constexpr std::string_view kSilent[] = {"put", "del", "delete-range", "insert", "lock", "rollback"};
  return std::find(std::begin(kSilent), std::end(kSilent), verb) != std::end(kSilent);
}

struct Failures {
  size_t count = 0;
  Status first;
};

/// Ends with the input or with `quit`.
Status ExecuteLines(Session& session, TextInput& input, ShellTransaction& transaction, Failures& failures) {
  const bool on_terminal = isatty(STDIN_FILENO) == 1;
  while (true) {
    if (on_terminal) Print("{}> ", transaction.open() ? "orrery txn" : "orrery");
    std::fflush(stdout);
    ORRERY_ASSIGN_OR_RETURN(const std::optional<std::string_view> line, input.NextLine());
    if (!line) return Status::Ok();
    const Result<Words> words = SplitWords(*line);
    if (words.ok() && words->empty()) continue;
    if (words.ok() && ((*words)[0] == "quit" || (*words)[0] == "exit")) return Status::Ok();
    std::optional<Status> done = words.ok() ? transaction.Execute(*words) : words.status();
    if (!done) done = Execute(session, *words);
    const Status& status = *done;
    if (status.ok()) {
      if (IsSilent(words->front())) PrintAnswer(session, {{"ok", true}}, "ok");
      continue;
    }
    Print(stderr, "{}\n", ErrorLine(status));
    // Who sees it at once types a misspelt line again.
    const bool misspelt = on_terminal && status.code() == StatusCode::kInvalidArgument;
    if (transaction.open() && !misspelt) transaction.Fail(status);
    if (!on_terminal && failures.count++ == 0) failures.first = status;
  }
}

}  // namespace

Status NeedWords(const Words& words, size_t low, size_t high) {
  if (words.size() >= low && words.size() <= high) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, words[0] + ": wrong number of words; try help");
}

Result<uint64_t> ScanLimit(const Words& words) {
  if (words.size() <= 2) return kScanRows;
  return PositiveNumber("limit", words[2]);
}

Result<std::vector<std::string>> SplitWords(std::string_view line) {
  Words words;
  bool in_word = false;
  bool quoted = false;
  for (size_t i = 0; i < line.size(); ++i) {
    char c = line[i];
    if (!quoted && (c == ' ' || c == '\t' || c == '\r')) {
      in_word = false;
      continue;
    }
    if (!in_word) words.emplace_back();
    in_word = true;
    if (c == '"') {
      quoted = !quoted;
      continue;
    }
    if (quoted && c == '\\' && i + 1 < line.size()) {
      const std::optional<char> byte = HexByte(line.substr(i + 1));
      i += byte ? 3 : 1;
      c = byte.value_or(line[i]);
    }
    words.back().push_back(c);
  }
  if (quoted) return Status(StatusCode::kInvalidArgument, "a quote is not closed");
  return words;
}

Status RunShell(Session& session) {
  ORRERY_ASSIGN_OR_RETURN(TextInput input, TextInput::Open("-", session.runtime.scheduler));
  ShellTransaction transaction(session);
  Failures failures;
  const Status read = ExecuteLines(session, input, transaction, failures);
  const bool is_unfinished = transaction.open() && isatty(STDIN_FILENO) != 1;
  transaction.End();
  if (read.ok() && failures.count == 0 && is_unfinished) {
    return Status(StatusCode::kInvalidArgument, "the input ended inside a transaction: end it with commit or rollback");
  }
  if (!read.ok() || failures.count == 0) return read;
  if (failures.count == 1) return failures.first.Wrap("a command failed");
  return failures.first.Wrap(std::to_string(failures.count) + " commands failed, the first");
}

}  // namespace orrery::cli
