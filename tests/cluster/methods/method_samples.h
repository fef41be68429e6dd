#pragma once

#include <functional>
#include <vector>

#include "tests/cluster/methods/method_scene.h"

namespace orrery {

/// A valid request of one method. Unless the method only reads, the request changes something.
struct MethodSample {
  /// Prepares the scene for the request, and returns it.
  using Make = std::function<SampleRequest(MethodScene&)>;

  RpcMethod method;
  Make make;
  MethodScene::Stage stage = MethodScene::Stage::kServing;
  /// If it is not null, it says why the simulator cannot show the request's effect.
  const char* unobservable = nullptr;
};

/// At least one for each row of kMethodTable.
std::vector<MethodSample> MethodSamples();

}  // namespace orrery
