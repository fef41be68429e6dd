#include "cli/redis_import/transfer.h"

#include <algorithm>
#include <list>

#include "api/limits.h"
#include "cli/redis_import/key_reader.h"

namespace orrery::redis_import {
namespace {

constexpr int kRestartsMax = 20;

struct KeyPage {
  KeyReader* reader;
  Page page;
};

/// Reads the keys to their ends, and passes each pipeline's pages to `use`, which may stop or reset their readers.
Status ReadPages(Connection& source, const std::vector<Bytes>& keys, Findings& findings,
                 const std::function<Status(std::span<KeyPage>)>& use) {
  std::list<KeyReader> readers(keys.begin(), keys.end());
  while (!readers.empty()) {
    std::vector<Command> requests;
    std::vector<size_t> counts;
    int64_t bytes = 0;
    for (const KeyReader& reader : readers) {
      bytes += reader.ExpectedBytes();
      if (bytes > kPageBytes && !counts.empty()) break;
      const std::vector<Command> own = reader.Requests();
      requests.insert(requests.end(), own.begin(), own.end());
      counts.push_back(own.size());
    }
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, source.Repeatable(requests));
    std::span<const Reply> rest = replies;
    std::vector<KeyPage> pages;
    auto reader = readers.begin();
    for (const size_t count : counts) {
      Result<Page> page = reader->Accept(rest.first(count));
      if (!page.ok()) findings.emplace(reader->key(), page.status().message());
      if (page.ok() && !(page->writes.empty() && page->checks.empty())) pages.push_back({&*reader, *std::move(page)});
      rest = rest.subspan(count);
      ++reader;
    }
    if (!pages.empty()) ORRERY_RETURN_IF_ERROR(use(pages));
    readers.remove_if([](const KeyReader& one) { return one.done(); });
  }
  return Status::Ok();
}

/// Writes pages in transactions.
class PageWriter {
 public:
  PageWriter(Connection& target, Findings& findings) : target_(target), findings_(findings) {}

  Status Write(std::span<KeyPage> pages) {
    std::vector<Command> commands = {{"MULTI"}};
    for (const KeyPage& one : pages) commands.insert(commands.end(), one.page.writes.begin(), one.page.writes.end());
    commands.push_back({"EXEC"});
    const auto too_long = [](const Command& command) {
      return std::ranges::any_of(command, [](const Bytes& word) { return word.size() > kValueBytesMax; });
    };
    if (std::ranges::any_of(commands, too_long)) return Refused(pages, "a value exceeds the size limit");
    for (Retries retries(target_.endpoint().timeout_seconds);;) {
      const Result<std::vector<Reply>> replies = target_.Exchange(commands);
      if (!replies.ok() && replies.code() != StatusCode::kUnavailable) return replies.status();
      const bool unknown = !replies.ok() || replies->back().text.starts_with("UNKNOWN");
      if (!unknown && !replies->back().IsTransient()) return Settle(pages, *replies);
      const std::string why = replies.ok() ? replies->back().text : std::string(replies.status().message());
      if (!retries.Again()) return {StatusCode::kUnknownOutcome, why};
      if (!unknown || std::ranges::all_of(pages, [](const KeyPage& one) { return one.page.repeatable; })) continue;
      // An append must not run twice, so these keys begin again.
      if (++restarts_ > kRestartsMax) return {StatusCode::kUnknownOutcome, why};
      for (const KeyPage& one : pages) *one.reader = KeyReader(one.reader->key());
      return Status::Ok();
    }
  }

 private:
  Status Settle(std::span<KeyPage> pages, const std::vector<Reply>& replies) {
    const auto refusal = std::ranges::find_if(replies, &Reply::error);
    if (refusal != replies.end()) {
      if (refusal->text.starts_with("OOM")) return {StatusCode::kNoSpace, refusal->text};
      return Refused(pages, "the target replied " + refusal->text);
    }
    size_t at = 0;
    for (const KeyPage& one : pages) {
      for (const size_t end = at + one.page.writes.size(); at < end; ++at) {
        if (replies.back()[at].error) Fail(one, "the target replied " + replies.back()[at].text);
      }
    }
    return Status::Ok();
  }

  /// The transaction had no effect: finds the key that is to blame.
  Status Refused(std::span<KeyPage> pages, const std::string& why) {
    if (pages.size() > 1) {
      ORRERY_RETURN_IF_ERROR(Write(pages.first(pages.size() / 2)));
      return Write(pages.subspan(pages.size() / 2));
    }
    Fail(pages[0], why);
    return Status::Ok();
  }

  void Fail(const KeyPage& page, const std::string& why) {
    findings_.emplace(page.reader->key(), why);
    page.reader->Stop();
  }

  Connection& target_;
  Findings& findings_;
  int restarts_ = 0;
};

}  // namespace

Result<Findings> CopyKeys(Connection& source, Connection& target, const std::vector<Bytes>& keys) {
  Findings findings;
  PageWriter writer(target, findings);
  ORRERY_RETURN_IF_ERROR(
      ReadPages(source, keys, findings, [&](std::span<KeyPage> pages) { return writer.Write(pages); }));
  std::vector<Command> removals;
  for (const auto& [key, why] : findings) removals.push_back({"DEL", key});
  ORRERY_RETURN_IF_ERROR(target.Repeatable(removals).status());
  return findings;
}

Result<Findings> CompareKeys(Connection& source, Connection& target, const std::vector<Bytes>& keys) {
  Findings findings;
  const auto compare = [&](std::span<KeyPage> pages) -> Status {
    std::vector<Command> reads;
    for (KeyPage& one : pages) {
      for (Check& check : one.page.checks) reads.push_back(std::move(check.command));
    }
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, target.Repeatable(reads));
    size_t at = 0;
    for (const KeyPage& one : pages) {
      for (const Check& check : one.page.checks) {
        const Reply& reply = replies[at++];
        const bool is_answer = !reply.error || (check.may_be_unknown && reply.text.starts_with("ERR unknown command"));
        if (is_answer && check.holds(reply)) continue;
        findings.emplace(one.reader->key(), reply.error ? "the target replied " + reply.text : std::string(check.what));
        one.reader->Stop();
      }
    }
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(ReadPages(source, keys, findings, compare));
  return findings;
}

}  // namespace orrery::redis_import
