#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "runtime/base/bytes.h"

struct csv_parser;

namespace orrery::cli {

/// Returns the comma, semicolon or tab that comes first in `line` outside of quotes; a comma if there is none.
/// Spreadsheets choose it by their locale.
char GuessCsvDelimiter(std::string_view line);

/// Splits the lines of a CSV text into rows, by RFC 4180. Blanks are kept. Nothing here suspends.
class CsvParser {
 public:
  explicit CsvParser(char delimiter);
  ~CsvParser();
  CsvParser(const CsvParser&) = delete;
  CsvParser& operator=(const CsvParser&) = delete;

  /// Takes a line without its end. False if a double quote is out of place; the parser is then of no further use.
  [[nodiscard]] bool AddLine(std::string_view line);
  /// False while a quoted field continues in the next line.
  bool has_row() const { return has_row_; }
  /// Requires: has_row().
  std::vector<Bytes> TakeRow();

 private:
  std::unique_ptr<csv_parser> parser_;
  std::vector<Bytes> fields_;
  bool has_row_ = false;
};

}  // namespace orrery::cli
