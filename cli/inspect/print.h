#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/offline/inspection/pairs.h"
#include "server/offline/inspection/stopped_directory.h"

/// The subcommands of `orrery inspect`. Each prints its answer to standard output, and notes to standard error. After
/// an error, what was printed is right but incomplete. They block.
namespace orrery::inspect {

/// The command line; each subcommand uses some of it.
struct InspectArguments {
  std::string directory;
  encryption::Options keys;
  bool json = false;
  std::optional<uint64_t> limit;

  std::string key;
  std::string start;
  std::string end;
  std::string prefix;
  bool base64 = false;
  std::optional<std::string> kind;  ///< "raw" or "txn".
  std::optional<std::string> keyspace;
  std::string column_family;
  std::optional<uint64_t> at;
  bool expired = false;
  bool reverse = false;
  bool keys_only = false;
  std::string file;  ///< For the value of `get`; the table of `sst`.

  uint64_t region = 0;
  uint64_t from = 0;
};

Status PrintStats(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintRegions(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintKeyspaces(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintValue(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintPairs(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintVersions(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintLocks(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintLog(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintManifest(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintFiles(StoppedDirectory& directory, const InspectArguments& arguments);
Status PrintVerdict(StoppedDirectory& directory, const InspectArguments& arguments);
/// These two open what they need.
Status PrintTable(const InspectArguments& arguments);
Status CompactAndPrint(const InspectArguments& arguments);

/// The keys that the options select. Errors as FindKeyspace; kInvalidArgument for options that do not apply.
Result<PairQuery> QueryOf(const StoppedDirectory& directory, EngineReader& engine, const InspectArguments& arguments);

}  // namespace orrery::inspect
