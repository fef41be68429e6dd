#pragma once

#include <string>

namespace orrery {

/// Reports an invalid request in whichever error field the response type has. `why` must be UTF-8.
template <class Response>
void TellBadRequest(const std::string& why, Response& response) {
  if constexpr (requires { response.add_errors()->set_abort(why); }) {
    response.add_errors()->set_abort(why);
  } else if constexpr (requires { response.mutable_error()->set_abort(why); }) {
    response.mutable_error()->set_abort(why);
  } else if constexpr (requires { response.set_error(why); }) {
    response.set_error(why);
  } else if constexpr (requires { response.set_other_error(why); }) {
    response.set_other_error(why);
  } else {
    response.mutable_region_error()->set_message(why);
  }
}

}  // namespace orrery
