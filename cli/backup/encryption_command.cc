#include <CLI/CLI.hpp>
#include <filesystem>
#include <memory>

#include "cli/backup/commands.h"
#include "cli/backup/location_flags.h"
#include "cli/common/cluster_file.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "cli/serve/shard_folders.h"
#include "client/backup/encrypted_store.h"
#include "client/backup/repository.h"
#include "runtime/base/escape.h"
#include "runtime/base/hex.h"
#include "runtime/real/os_encryption.h"
#include "runtime/real/owner_guard.h"
#include "storage/store_ident.h"

namespace orrery::cli {
namespace {

struct EncryptionArguments {
  std::vector<std::string> places;
  backup::LocationOptions location;
  std::string config_path;  ///< Empty: the default file, which need not exist.
};

/// Says what has become of a place that has a key record.
using PlaceAction = std::function<Result<std::string>(const backup::LocationOptions&, ByteView record)>;

/// Says what a place without a key record is.
Status ExplainMissingRecord(const std::filesystem::path& path, backup::ObjectStore& store) {
  const auto has = [&path](const char* name) {
    std::error_code absent;
    return std::filesystem::exists(path / name, absent);
  };
  ORRERY_ASSIGN_OR_RETURN(const auto backups, backup::Repository(store).List());
  if (has(kStoreIdentFile) || !backups.empty()) return {StatusCode::kWrongTarget, "it is not encrypted"};
  std::string message = "it is not the data directory of a store or an embedded database, and holds no backup";
  if (has("cluster.toml")) message += ". It holds a cluster file: name the directory of each store, such as store-1";
  return {StatusCode::kWrongTarget, message};
}

Result<std::string> ActOn(const backup::LocationOptions& place, const PlaceAction& act) {
  ORRERY_ASSIGN_OR_RETURN(auto store, backup::OpenBareLocation(place, backup::LocationUse::kRead));
  const Result<Bytes> record = backup::ReadKeyRecord(*store);
  if (record.code() == StatusCode::kNotFound) {
    // Each kind of place can tell whether it has lost one.
    ORRERY_RETURN_IF_ERROR(encryption::CheckKeys(place.location, {}));
    ORRERY_ASSIGN_OR_RETURN(const auto plain, backup::UnlockStore(std::move(store), {}));
    return ExplainMissingRecord(place.location, *plain);
  }
  ORRERY_RETURN_IF_ERROR(record.status());
  return act(place, *record);
}

/// With the shards of each. Goes on after an error, and returns the exit code of the first.
int ActOnEach(const EncryptionArguments& arguments, const PlaceAction& act) {
  Status first_error;
  for (const std::string& named : arguments.places) {
    std::vector<std::filesystem::path> places = UnusedShardFolders(named, 1);
    places.emplace(places.begin(), named);
    for (const std::filesystem::path& path : places) {
      backup::LocationOptions place = arguments.location;
      place.location = path;
      const Result<std::string> done = ActOn(place, act);
      if (done.ok()) {
        Print("{}: {}\n", EscapeLine(place.location), *done);
      } else {
        Print(stderr, "orrery: encryption: {}\n", EscapeLine(done.status().Wrap(place.location).ToString()));
        if (first_error.ok()) first_error = done.status();
      }
    }
  }
  return ExitCodeOf(first_error);
}

Result<std::string> TellMasterKey(const backup::LocationOptions&, ByteView record) {
  ORRERY_ASSIGN_OR_RETURN(const encryption::KeyIds ids, encryption::ReadKeyIds(record));
  return "master key " + Hex(ids.master);
}

Result<std::string> RotatePlace(const backup::LocationOptions& place, const encryption::Options& keys) {
  // A running process may read the record at any moment. A bucket is no directory, so the guard ignores it.
  ORRERY_ASSIGN_OR_RETURN(const OwnerGuard owner,
                          OwnerGuard::Take(place.location, OwnerGuard::Writers::kOwner, encryption::kKeyRecordName));
  ORRERY_ASSIGN_OR_RETURN(const auto store, backup::OpenBareLocation(place, backup::LocationUse::kWrite));
  ORRERY_ASSIGN_OR_RETURN(const encryption::KeyIds before, backup::RotateMasterKey(*store, keys));
  const Bytes now = keys.master_keys.front().Id();
  return "master key " + Hex(now) + (now == before.master ? ", as before" : ", was " + Hex(before.master));
}

Result<encryption::Options> KeysToRotateWith(const EncryptionArguments& arguments) {
  encryption::KeySource source = arguments.location.keys;
  if (source.empty() && !arguments.config_path.empty()) {
    ORRERY_ASSIGN_OR_RETURN(const ClusterConfig cluster, LoadClusterFile(arguments.config_path));
    source = cluster.master_keys;
  } else if (source.empty()) {
    source = LoadClusterFile(DefaultClusterFile()).value_or({}).master_keys;
  }
  if (!source.empty()) return encryption::LoadKeys(source);
  return Status(StatusCode::kInvalidArgument, "give --key-file, --key-command, or a --config with [encryption]");
}

int RotateAll(const EncryptionArguments& arguments) {
  const Result<encryption::Options> keys = KeysToRotateWith(arguments);
  if (!keys.ok()) {
    Print(stderr, "orrery: encryption: {}\n", EscapeLine(keys.status().ToString()));
    return ExitCodeOf(keys.status());
  }
  return ActOnEach(arguments,
                   [&](const backup::LocationOptions& place, ByteView) { return RotatePlace(place, *keys); });
}

}  // namespace

void AddEncryptionCommands(CLI::App& app, Action& action) {
  CLI::App* noun = app.add_subcommand("encryption", "Show or rotate the master key of data directories and backups");
  noun->require_subcommand(1);
  noun->footer("Both work while the data is in use. See docs/operate/encryption.md.");
  const auto arguments = std::make_shared<EncryptionArguments>();
  CLI::App* status =
      noun->add_subcommand("status", "Print the id of the master key that each directory or location needs");
  CLI::App* rotate =
      noun->add_subcommand("rotate", "Switch each directory or location to the first of the given master keys");
  for (CLI::App* command : {status, rotate}) {
    command->add_option("places", arguments->places, "Data directories and backup locations")->required();
  }
  AddS3Flags(*status, arguments->location);
  AddLocationFlags(*rotate, arguments->location);
  rotate->add_option("-c,--config", arguments->config_path,
                     "Take the keys that this cluster file names (default: ORRERY_CONFIG)");
  status->callback([arguments, &action] { action = [arguments] { return ActOnEach(*arguments, TellMasterKey); }; });
  rotate->callback([arguments, &action] { action = [arguments] { return RotateAll(*arguments); }; });
}

}  // namespace orrery::cli
