// One call on a backup location, with short pauses between attempts. Content comes from standard input and goes to
// standard output; an error goes to standard error, with exit code 1.

#include <CLI/CLI.hpp>
#include <iostream>
#include <iterator>

#include "cli/backup/location_flags.h"
#include "client/backup/stores/location.h"

namespace orrery::cli {
namespace {

Status Call(const backup::LocationOptions& options, const std::string& verb, const std::string& name,
            size_t bytes_max) {
  ORRERY_ASSIGN_OR_RETURN(const auto store, backup::OpenBareLocation(options, backup::LocationUse::kWrite));
  if (verb == "put") return store->Put(name, Bytes(std::istreambuf_iterator<char>(std::cin), {}));
  if (verb == "remove") return store->Remove(name);
  if (verb == "get") {
    ORRERY_ASSIGN_OR_RETURN(const Bytes content, store->Get(name, bytes_max));
    std::cout << content;
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(const auto objects, store->List(name));
  for (const backup::ObjectInfo& object : objects) std::cout << object.name << ' ' << object.size_bytes << '\n';
  return Status::Ok();
}

}  // namespace
}  // namespace orrery::cli

int main(int argc, char** argv) {
  std::ios::sync_with_stdio(false);
  orrery::backup::LocationOptions options;
  std::string verb;
  std::string name;
  size_t bytes_max = 64 << 20;
  size_t stall_ms = options.s3_patience.stall.count();
  CLI::App app;
  app.add_option("location", options.location)->required();
  app.add_option("verb", verb, "put, get, remove or list")->required();
  app.add_option("name", name);
  app.add_option("--bytes-max", bytes_max);
  app.add_option("--stall-ms", stall_ms);
  orrery::cli::AddLocationFlags(app, options);
  CLI11_PARSE(app, argc, argv);
  options.s3_patience.first_pause = std::chrono::milliseconds(1);
  options.s3_patience.longest_pause = std::chrono::milliseconds(4);
  options.s3_patience.stall = std::chrono::milliseconds(stall_ms);
  const orrery::Status status = orrery::cli::Call(options, verb, name, bytes_max);
  if (!status.ok()) std::cerr << status.ToString() << '\n';
  return status.ok() ? 0 : 1;
}
