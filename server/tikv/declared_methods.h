#pragma once

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <string>

#include "runtime/base/assert.h"

namespace orrery {

/// Returns the descriptor of the method at `path`, "/package.Service/Method". Asserts that it is declared in api/proto:
/// tools, access control and the tests that walk all methods learn of methods in this way. Call it on the main stack.
inline const google::protobuf::MethodDescriptor& DeclarationOf(const std::string& path) {
  std::string name = path.substr(1);
  std::ranges::replace(name, '/', '.');
  // Reflection's earlier name stands for the same service.
  if (const std::string earlier = "grpc.reflection.v1alpha."; name.starts_with(earlier)) {
    name.replace(0, earlier.size(), "grpc.reflection.v1.");
  }
  const auto* const method = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
  ORRERY_ASSERT_THAT(method != nullptr, name + " is missing from api/proto");
  return *method;
}

}  // namespace orrery
