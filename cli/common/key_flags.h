#pragma once

#include <CLI/CLI.hpp>

#include "cli/common/checks.h"
#include "runtime/encryption/key_source.h"

namespace orrery::cli {

inline void AddKeyFlags(CLI::App& command, encryption::KeySource& source) {
  CLI::Option* const file =
      command.add_option("--key-file", source.file, "File with the master keys of encryption at rest, one a line")
          ->type_name("FILE")
          ->check(NotEmptyCheck());
  command.add_option("--key-command", source.command, "Shell command that prints the master keys")
      ->type_name("COMMAND")
      ->check(NotEmptyCheck())
      ->excludes(file);
}

}  // namespace orrery::cli
