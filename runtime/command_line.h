#pragma once

#include <CLI/CLI.hpp>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/base/user_text.h"

/// The one way in which the programs read their command lines. CLI11 alone would take 010 for eight, and a number that
/// is too large for the largest one.
namespace orrery {
namespace command_line_internal {

/// Returns the number in plain decimal digits, or nullopt if `text` is no whole number that fits into 64 bits.
inline std::optional<std::string> InDecimal(std::string_view text) {
  text = Trimmed(text);
  const bool is_negative = text.starts_with('-');
  const std::optional<uint64_t> number = ReadWholeNumber(text.substr(is_negative ? 1 : 0));
  return number ? std::optional((is_negative ? "-" : "") + std::to_string(*number)) : std::nullopt;
}

// These are CLI11's validators: each returns an error, or an empty text.

inline std::string NormaliseWholeNumber(std::string& text) {
  text = InDecimal(text).value_or(text);
  return "";
}

/// Runs after the option's own checks, which can say more.
inline std::string CheckWholeNumber(const std::string& text) {
  return text.empty() || InDecimal(text) ? "" : "\"" + text + "\" is not a whole number that fits into 64 bits";
}

inline std::string NormaliseFraction(std::string& text) {
  text = std::string(Trimmed(text));
  double number = 0;
  return CLI::detail::lexical_cast(text, number) && std::isnan(number) ? "not a number" : "";
}

inline std::string NormaliseEntry(std::string& text) {
  text = std::string(Trimmed(text));
  return "";
}

inline void AddReaders(CLI::App& command) {
  for (CLI::Option* const option : command.get_options()) {
    const std::string type = option->get_type_name();
    if (type.starts_with("UINT") || type.starts_with("INT")) {
      option->transform(CLI::Validator(NormaliseWholeNumber, ""))->check(CheckWholeNumber);
    } else if (type.starts_with("FLOAT")) {
      option->transform(CLI::Validator(NormaliseFraction, ""));
    } else if (option->get_delimiter() != '\0') {
      option->transform(CLI::Validator(NormaliseEntry, ""));
    }
  }
  for (CLI::App* const below : command.get_subcommands([](CLI::App*) { return true; })) AddReaders(*below);
}

}  // namespace command_line_internal

/// Lists the commands that were added since the last call under `heading` in --help.
inline void GroupNewCommands(CLI::App& app, const std::string& heading) {
  for (CLI::App* const command : app.get_subcommands([](CLI::App*) { return true; })) {
    if (command->get_group() == app.get_group()) command->group(heading);
  }
}

/// Parses the arguments as CLI::App::parse does, and throws the same errors. Numbers and the entries of lists are read
/// by the rules of runtime/base/user_text.h. Requires: no numeric option has a type name of its own.
inline void ParseCommandLine(CLI::App& app, int argc, char** argv) {
  command_line_internal::AddReaders(app);
  app.parse(argc, argv);
}

}  // namespace orrery
