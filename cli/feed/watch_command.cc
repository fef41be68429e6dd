#include "cli/feed/watch_command.h"

#include <fcntl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <fstream>

#include "cli/backup/commands.h"
#include "cli/common/checks.h"
#include "cli/common/moment.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "client/feed/change_feed.h"
#include "client/feed/version_hold.h"
#include "client/txn/lock_resolver.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/offload.h"
#include "runtime/real/file_descriptor.h"
#include "server/feed/watch_events.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

constexpr Duration kIdleCheckpointEvery = seconds(1);
constexpr Duration kWatchHoldRaisedEvery = minutes(1);
constexpr size_t kWatchOutputBytes = size_t{256} << 10;

struct WatchArguments {
  SessionOptions session = {.timeout_seconds = kJobTimeoutSeconds};
  FeedScope scope;
  std::string cursor;
  std::string cursor_file;
  std::string from;
  std::string until;
  std::string hold;
  uint32_t hold_seconds = 3600;
  uint32_t buffer_mib = 64;
  bool snapshot = false;
  bool raw = false;
};

/// Empty if there is no such file.
Result<std::string> ReadCursorFile(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::exists(path, error) && !error) return std::string();
  std::string cursor;
  std::string more;
  std::ifstream file(path);
  file.width(200);
  if (file >> cursor && !(file >> more)) return cursor;
  return Status(StatusCode::kInvalidArgument, path + " cannot be read, or holds no cursor");
}

/// Atomically, and after all that was printed is durable if it goes to a file.
Status WriteCursorFile(const std::string& path, const std::string& cursor) {
  std::ignore = fdatasync(STDOUT_FILENO);  // Pipes and terminals refuse it.
  const std::string line = cursor + "\n";
  const std::string temporary = path + ".tmp";
  const FileDescriptor file(open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644));
  if (file.get() >= 0 && write(file.get(), line.data(), line.size()) == static_cast<ssize_t>(line.size()) &&
      fdatasync(file.get()) == 0 && rename(temporary.c_str(), path.c_str()) == 0) {
    return Status::Ok();
  }
  return {StatusCode::kIoError, "cannot write " + path + ": " + std::generic_category().message(errno)};
}

Status WithAdvice(const Status& status) {
  if (status.code() != StatusCode::kCompacted) return status;
  return {StatusCode::kConflict, std::string(status.message()) + "; begin again with --snapshot"};
}

class Watcher {
 public:
  Watcher(Session& session, const WatchArguments& arguments)
      : session_(session),
        arguments_(arguments),
        pd_(session.runtime, session.rpc, WhomToAsk(session.cluster)),
        regions_(session.runtime, session.rpc, session.client_options()) {}

  Status Run() {
    ORRERY_ASSIGN_OR_RETURN(const FeedOptions options, ReadOptions());
    ChangeFeed feed(regions_, session_.rpc, pd_, options);
    ORRERY_RETURN_IF_ERROR(WithAdvice(feed.Open(session_.deadline())));
    ORRERY_RETURN_IF_ERROR(Hold(options.from));
    if (!options.snapshot) ORRERY_RETURN_IF_ERROR(SaveCursor(feed.cursor()));
    if (feed.has_ended()) return Flush(feed.cursor());  // Its interval is empty.
    const Task keeper = session_.runtime.domain.Spawn("watch: keeper", [this] {
      // While a slow reader holds up the output. If the hold is lost, the next Flush fails.
      while (!arguments_.hold.empty()) {
        session_.runtime.scheduler.SleepFor(RaiseEvery());
        SetHold().IgnoreError();
      }
    });
    watchpb::Event told;
    while (!feed.has_ended()) {
      Result<FeedBatch> batch = feed.Next(session_.deadline());
      ORRERY_RETURN_IF_ERROR(WithAdvice(batch.status()));
      for (FeedEvent& event : batch->events) {
        if (ToWatchEvent(options.scope, event, told)) output_ += WatchLine(told);
        if (output_.size() >= kWatchOutputBytes) ORRERY_RETURN_IF_ERROR(WriteOutput());
      }
      const bool is_due = !batch->events.empty() || feed.has_ended() || Now() >= next_checkpoint_;
      ORRERY_RETURN_IF_ERROR(Flush(is_due && batch->checkpoint != Timestamp() ? feed.cursor() : Moment()));
    }
    return Status::Ok();
  }

 private:
  Instant Now() const { return session_.runtime.clock.Now(); }

  Result<FeedOptions> ReadOptions() {
    FeedOptions options{.scope = arguments_.scope,
                        .snapshot = arguments_.snapshot,
                        .buffer_bytes = size_t{arguments_.buffer_mib} << 20};
    options.scope.keyspace = session_.keyspace;
    ORRERY_RETURN_IF_ERROR(options.scope.Validate());
    ORRERY_ASSIGN_OR_RETURN(const std::string saved,
                            arguments_.cursor_file.empty() ? std::string() : ReadCursorFile(arguments_.cursor_file));
    options.snapshot &= saved.empty();
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, pd_.GetTimestamp(session_.deadline()));
    const auto moment = [now](const std::string& text) {
      return text == "now" ? now : ParseMoment(text, PhysicalMs(now));
    };
    const std::string& cursor = saved.empty() ? arguments_.cursor : saved;
    if (!cursor.empty()) {
      ORRERY_ASSIGN_OR_RETURN(options.cursor, ParseFeedCursor(session_.cluster.cluster, cursor));
    }
    ORRERY_ASSIGN_OR_RETURN(
        options.from, options.cursor ? options.cursor->at : moment(arguments_.from.empty() ? "now" : arguments_.from));
    if (arguments_.until.empty()) return options;
    ORRERY_ASSIGN_OR_RETURN(options.until, moment(arguments_.until));
    if (options.until >= options.from) return options;
    return Status(StatusCode::kInvalidArgument, "--until lies before the feed's beginning, " + IsoText(options.from));
  }

  /// In this order: the output, the cursor, the hold.
  Status Flush(const Moment& cursor) {
    const Timestamp checkpoint = cursor.at;
    if (checkpoint != Timestamp()) {
      output_ += fmt::format("{{\"cursor\":\"{}\",\"op\":\"checkpoint\",\"time\":\"{}\"}}\n",
                             FeedCursor(session_.cluster.cluster, cursor), IsoText(checkpoint));
      next_checkpoint_ = Now() + kIdleCheckpointEvery;
    }
    ORRERY_RETURN_IF_ERROR(WriteOutput());
    if (checkpoint != Timestamp()) ORRERY_RETURN_IF_ERROR(SaveCursor(cursor));
    return Now() < next_hold_ ? Status::Ok() : Hold(std::max(held_, checkpoint));
  }

  Status WriteOutput() {
    Status status;
    session_.runtime.offload.Run(Lane::kBackground, [&] {
      Print("{}", output_);
      std::fflush(stdout);
      status = OutputStatus();
    });
    output_.clear();
    return status;
  }

  Status SaveCursor(const Moment& cursor) const {
    if (arguments_.cursor_file.empty()) return Status::Ok();
    return WriteCursorFile(arguments_.cursor_file, FeedCursor(session_.cluster.cluster, cursor));
  }

  Status Hold(Timestamp from) {
    if (arguments_.hold.empty()) return Status::Ok();
    held_ = from;
    next_hold_ = Now() + RaiseEvery();
    const Status status = SetHold();
    return status.ok() ? status : status.Wrap("--hold");
  }

  Duration HoldTtl() const { return seconds(arguments_.hold_seconds); }
  Duration RaiseEvery() const { return std::min(kWatchHoldRaisedEvery, HoldTtl() / 4); }
  Status SetHold() {
    return VersionHold{.pd = pd_, .name = arguments_.hold}.Set(held_, HoldTtl(), session_.deadline());
  }

  Session& session_;
  const WatchArguments& arguments_;
  PdClient pd_;
  RegionCaller regions_;
  std::string output_;
  Timestamp held_;
  Instant next_hold_ = Instant::Max();
  Instant next_checkpoint_ = Instant::Min();
};

Status RunWatch(Session& session, const WatchArguments& arguments) {
  if (arguments.raw) {
    return {StatusCode::kInvalidArgument,
            "raw keys keep no versions, so they have no feed: write them in transactions"};
  }
  if (session.cluster.placement.members.empty()) {
    return {StatusCode::kInvalidArgument, kNoFeedWithoutDriver};
  }
  return Watcher(session, arguments).Run();
}

}  // namespace

void AddWatchCommand(CLI::App& app, Action& action) {
  const auto arguments = std::make_shared<WatchArguments>();
  CLI::App* watch = app.add_subcommand("watch", "Print the changes of transactional or Redis keys as JSON lines");
  AddSessionOptions(*watch, arguments->session);
  const auto text_option = [watch](const char* name, std::string& value, const char* type, const std::string& help) {
    return watch->add_option(name, value, help)->type_name(type)->check(NotEmptyCheck());
  };
  text_option("--keyspace", arguments->session.keyspace, "NAME", "Name of the keyspace (default: DEFAULT)");
  watch->add_option("--prefix", arguments->scope.prefix, "Only the keys that begin like this");
  watch
      ->add_option_function<uint32_t>(
          "--redis", [arguments](uint32_t database) { arguments->scope.redis_database = database; },
          "The keys of this Redis database, 0 to 15")
      ->check(CLI::Range(0, 15));
  watch->add_flag("--raw", arguments->raw)->group("");  // Only to say why it is refused.
  watch->add_flag("--snapshot", arguments->snapshot, "Begin with all keys as they are");
  CLI::Option* cursor = text_option("--cursor", arguments->cursor, "CURSOR", "Go on after this checkpoint");
  text_option("--from", arguments->from, "TIME", std::string("Begin at a time ") + kMomentHelp)->excludes(cursor);
  text_option("--until", arguments->until, "TIME", "End at a time, or \"now\"");
  text_option("--cursor-file", arguments->cursor_file, "FILE",
              "Keep the cursor here. If it exists, go on from it, without a snapshot");
  CLI::Option* hold = text_option("--hold", arguments->hold, "NAME",
                                  "Keep undelivered changes from garbage collection, as this service");
  watch->add_option("--hold-seconds", arguments->hold_seconds, "How long the hold outlasts this command")
      ->check(CLI::Range(4, 30 * 86400))
      ->needs(hold)
      ->capture_default_str();
  watch
      ->add_option("--buffer", arguments->buffer_mib,
                   "MiB for putting changes in order; larger transactions come in parts")
      ->check(CLI::Range(1, 1 << 16))
      ->capture_default_str();
  watch->footer("See docs/use/change-feed.md.");
  watch->callback([arguments, &action] {
    arguments->session.runs_until_stopped = arguments->until.empty();
    action = [arguments] {
      return RunSession(arguments->session, [&](Session& session) { return RunWatch(session, *arguments); });
    };
  });
}

}  // namespace orrery::cli
