#include "cli/kv/csv_parser.h"

#include <csv.h>

#include <utility>

#include "runtime/base/assert.h"

namespace orrery::cli {

char GuessCsvDelimiter(std::string_view line) {
  bool is_quoted = false;
  for (const char each : line) {
    is_quoted = is_quoted != (each == '"');
    if (!is_quoted && (each == ',' || each == ';' || each == '\t')) return each;
  }
  return ',';
}

CsvParser::CsvParser(char delimiter) : parser_(std::make_unique<csv_parser>()) {
  const int failed = csv_init(parser_.get(), CSV_STRICT);
  ORRERY_ASSERT(failed == 0);
  csv_set_delim(parser_.get(), static_cast<unsigned char>(delimiter));
  csv_set_space_func(parser_.get(), [](unsigned char) { return 0; });
  csv_set_term_func(parser_.get(), [](unsigned char byte) { return byte == '\n' ? 1 : 0; });
  csv_set_blk_size(parser_.get(), size_t{1} << 20);  // Its buffer grows by this much at a time.
}

CsvParser::~CsvParser() {
  csv_free(parser_.get());
}

bool CsvParser::AddLine(std::string_view line) {
  const auto on_field = [](void* text, size_t size, void* self) {
    static_cast<CsvParser*>(self)->fields_.emplace_back(ByteView(static_cast<const char*>(text), size));
  };
  const auto on_row = [](int, void* self) { static_cast<CsvParser*>(self)->has_row_ = true; };
  return csv_parse(parser_.get(), line.data(), line.size(), on_field, on_row, this) == line.size() &&
         csv_parse(parser_.get(), "\n", 1, on_field, on_row, this) == 1;
}

std::vector<Bytes> CsvParser::TakeRow() {
  ORRERY_ASSERT(has_row_);
  has_row_ = false;
  return std::exchange(fields_, {});
}

}  // namespace orrery::cli
