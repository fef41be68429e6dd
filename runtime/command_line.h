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

/// Rewrites a whole number in plain decimal digits. Returns why it is none, or an empty text.
inline std::string NormaliseWholeNumber(std::string& text) {
  if (text.empty()) return "";  // The option's own checks decide.
  const std::string_view word = Trimmed(text);
  const bool is_negative = word.starts_with('-');
  const std::optional<uint64_t> number = ReadWholeNumber(word.substr(is_negative ? 1 : 0));
  if (!number) return "\"" + text + "\" is not a whole number that fits into 64 bits";
  text = (is_negative ? "-" : "") + std::to_string(*number);
  return "";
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
      option->transform(CLI::Validator(NormaliseWholeNumber, ""));
    } else if (type.starts_with("FLOAT")) {
      option->transform(CLI::Validator(NormaliseFraction, ""));
    } else if (option->get_delimiter() != '\0') {
      option->transform(CLI::Validator(NormaliseEntry, ""));
    }
  }
  for (CLI::App* const below : command.get_subcommands([](CLI::App*) { return true; })) AddReaders(*below);
}

}  // namespace command_line_internal

/// Parses the arguments as CLI::App::parse does, and throws the same errors. Numbers and the entries of lists are read
/// by the rules of runtime/base/user_text.h. Requires: no numeric option has a type name of its own.
inline void ParseCommandLine(CLI::App& app, int argc, char** argv) {
  command_line_internal::AddReaders(app);
  app.parse(argc, argv);
}

}  // namespace orrery
