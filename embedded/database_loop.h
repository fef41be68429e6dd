#pragma once

#include <memory>
#include <string>

#include "embedded/core.h"
#include "runtime/encryption/master_keys.h"
#include "runtime/real/faulty_env.h"
#include "runtime/real/loop_thread.h"

namespace orrery::embedded {

/// A Core on a LoopThread. It may be destroyed once nobody waits in Commit; whoever still reads may go on.
class DatabaseLoop {
 public:
  /// Opens the database in a folder and waits for that. Errors name the folder.
  static Result<std::unique_ptr<DatabaseLoop>> Start(const std::string& path, const CoreOptions& options,
                                                     const encryption::Options& keys, FileFaults faults = nullptr);

  /// The newest durable state. From any thread.
  Moment Now();
  /// From any thread but the loop's; blocks. Errors as those of Writer.
  Result<Timestamp> Commit(Write write);
  /// Runs `work` in a fiber of the loop, and blocks until it has returned or the loop has ended. From any other thread.
  Status Run(const std::function<Status(Core&)>& work);
  /// Ok, or why the loop has ended.
  Status failure() const { return thread_.failure(); }

 private:
  class CoreNode;

  DatabaseLoop(const std::string& path, std::shared_ptr<RealProcess> process);

  std::shared_ptr<Timeline> timeline_;
  CoreNode* node_ = nullptr;  ///< Of the loop, and only for it.
  LoopThread thread_;
};

}  // namespace orrery::embedded
