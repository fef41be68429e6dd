#pragma once

#include <boost/locale/utf.hpp>
#include <string>

#include "runtime/base/bytes.h"

namespace orrery {

/// Returns `text` as one line of valid UTF-8 for a log or terminal: control characters and malformed bytes become \xNN.
/// Backslashes stay, so the output of Printable() passes unchanged. For whole messages; use Printable() for a key.
inline std::string EscapeLine(ByteView text) {
  namespace utf = boost::locale::utf;
  std::string line;
  while (!text.empty()) {
    const char* next = text.data();
    const utf::code_point point = utf::utf_traits<char>::decode(next, text.data() + text.size());
    const bool visible = utf::is_valid_codepoint(point) && point >= 0x20 && (point < 0x7f || point >= 0xa0);
    const ByteView piece = text.substr(0, visible ? static_cast<size_t>(next - text.data()) : 1);
    line += visible ? std::string(piece) : Printable(piece);
    text.remove_prefix(piece.size());
  }
  return line;
}

}  // namespace orrery
