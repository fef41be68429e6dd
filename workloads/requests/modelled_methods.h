#pragma once

#include <google/protobuf/message.h>

#include <memory>
#include <span>

#include "api/keys/keys.h"
#include "api/methods.h"

namespace orrery {

/// A method of a store whose responses a reference model predicts.
struct ModelledMethod {
  StoreMethod method;
  KeyMode mode;
  bool writes;
  uint32_t weight;  ///< How often it is drawn, relative to the others of its mode.
  const google::protobuf::Descriptor* request;
  const google::protobuf::Descriptor* response;
};

std::span<const ModelledMethod> ModelledMethods();
/// Requires: it is one of them.
const ModelledMethod& ModelledMethodOf(StoreMethod method);

/// An empty message. Requires: a type that is compiled in.
std::unique_ptr<google::protobuf::Message> NewMessage(const google::protobuf::Descriptor* type);

}  // namespace orrery
