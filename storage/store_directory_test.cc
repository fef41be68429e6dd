#include "storage/store_directory.h"

#include <doctest/doctest.h>

#include <functional>
#include <vector>

#include "runtime/real/real_process.h"
#include "runtime/real/test_folder.h"

namespace orrery {
namespace {

/// Opens `path` in a process that listens nowhere.
Status WithDirectory(const std::string& path, const StoreDirectoryOptions& options,
                     const std::function<void(StoreDirectory&)>& body = {}) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process,
                          RealProcess::Create({.cluster = ClusterId(1), .node = NodeId(1), .data_directory = path}));
  return process->RunFiber([&](Runtime& runtime) {
    StoreDirectory directory(runtime);
    ORRERY_RETURN_IF_ERROR(directory.Open(options));
    if (body) body(directory);
    return directory.Flush();
  });
}

TEST_CASE("StoreDirectory: it is created only on request, keeps its incarnation and logs, and refuses other stores") {
  const TestFolder folder;
  const StoreDirectoryOptions existing{.cluster = "shop", .store = StoreId(3)};
  CHECK(WithDirectory(folder.path(), existing).code() == StatusCode::kNotFound);

  Incarnation incarnation;
  const auto add_log = [&](StoreDirectory& directory) {
    incarnation = directory.ident().incarnation;
    WriteBatch batch;
    directory.logs().Create(batch, RegionId(7), LogIndex(5), Term(5));
    CHECK(directory.committer().Commit(batch, Durability::kSync).ok());
  };
  REQUIRE(WithDirectory(folder.path(), {.cluster = "shop", .store = StoreId(3), .create = true}, add_log).ok());
  CHECK(incarnation.valid());

  const auto inspect = [&](StoreDirectory& directory) {
    CHECK(directory.ident().incarnation == incarnation);
    CHECK(directory.logs().Groups() == std::vector{RegionId(7)});
  };
  CHECK(WithDirectory(folder.path(), existing, inspect).ok());
  CHECK(WithDirectory(folder.path(), {.cluster = "shop", .store = StoreId(4), .create = true}).code() ==
        StatusCode::kWrongTarget);
}

}  // namespace
}  // namespace orrery
