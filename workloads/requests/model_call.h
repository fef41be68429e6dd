#pragma once

#include <google/protobuf/message.h>

#include <string>

#include "runtime/base/status.h"

/// The calling convention that the reference models share.
namespace orrery {

/// One request put to a model. The model's Status says what the protocol demands:
///
///   ok                the store answers with `expected`
///   kInvalidArgument  the store rejects the request with a text that contains the message; nothing changes
///   kCancelled        the protocol does not define the outcome
///
/// After an error the model's state is unspecified: apply requests to a copy.
struct ModelCall {
  const google::protobuf::Message& request;
  /// The store's response, or an empty one. A model reads it only where the protocol leaves the store a choice.
  const google::protobuf::Message& seen;
  google::protobuf::Message& expected;  ///< Empty at first.

  /// Requires: the messages have the handler's types.
  template <class Model, class Request, class Response>
  Status To(Model& model, Status (Model::*handler)(const Request&, Response&)) const {
    return (model.*handler)(dynamic_cast<const Request&>(request), dynamic_cast<Response&>(expected));
  }
  template <class Model, class Request, class Response>
  Status To(Model& model, Status (Model::*handler)(const Request&, const Response&, Response&)) const {
    return (model.*handler)(dynamic_cast<const Request&>(request), dynamic_cast<const Response&>(seen),
                            dynamic_cast<Response&>(expected));
  }
};

/// Stands for any text in KeyError::retryable.
inline constexpr char kAnyRetryableText[] = "...";

inline Status ModelRejects(std::string words = "") {
  return {StatusCode::kInvalidArgument, std::move(words)};
}
inline Status RejectUnless(bool valid) {
  return valid ? Status::Ok() : ModelRejects();
}
inline Status ModelUndefined(std::string why) {
  return {StatusCode::kCancelled, std::move(why)};
}

}  // namespace orrery
