#pragma once

// The contract of ObjectStore as doctest checks, for every implementation.

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "client/backup/object_name.h"
#include "client/backup/object_store.h"

namespace orrery::backup::conformance {

using Lines = std::vector<std::string>;

/// Returns the object's content, or the error as text.
inline std::string Read(ObjectStore& store, std::string_view name, size_t bytes_max = 64 << 20) {
  const Result<Bytes> content = store.Get(name, bytes_max);
  return content.ok() ? *content : content.status().ToString();
}

/// Returns a line "name size" for each object in `folder`, or the error as text.
inline Lines Listed(ObjectStore& store, std::string_view folder) {
  const Result<std::vector<ObjectInfo>> objects = store.List(folder);
  if (!objects.ok()) return {objects.status().ToString()};
  Lines lines;
  for (const ObjectInfo& object : *objects) lines.push_back(object.name + " " + std::to_string(object.size_bytes));
  return lines;
}

inline void CheckContents(ObjectStore& store) {
  Bytes binary(300'000, '\0');
  for (size_t i = 0; i < binary.size(); ++i) binary[i] = static_cast<char>(i % 257);
  for (const Bytes& content : {binary, Bytes("short"), Bytes()}) {
    REQUIRE(store.Put("contents/object", content).ToString() == "OK");
    CHECK((Read(store, "contents/object", content.size()) == content));
    if (!content.empty()) CHECK(store.Get("contents/object", content.size() - 1).code() == StatusCode::kTooLarge);
  }
  for (const std::string_view absent :
       {"absent", "contents", "contents/absent", "contents/object/below", "no/such/folder"}) {
    INFO(std::string(absent));
    const Status status = store.Get(absent, 0).status();
    CHECK(status.code() == StatusCode::kNotFound);
    CHECK(status.message().find(absent) != std::string_view::npos);
    CHECK(store.Remove(absent).ToString() == "OK");
  }
  CHECK(Listed(store, "contents") == Lines{"contents/object 0"});
  CHECK(store.Remove("contents/object").ok());
  CHECK(store.Get("contents/object", 10).code() == StatusCode::kNotFound);
  CHECK(Listed(store, "contents").empty());
}

inline void CheckListing(ObjectStore& store) {
  for (const char* name : {"top", "a/z", "a/b.tmp", "a/b", "a/B", "a/deep/er", "a-b/c", "ab/c"}) {
    REQUIRE(store.Put(name, name).ToString() == "OK");
  }
  CHECK(Listed(store, "") == Lines{"top 3"});
  CHECK(Listed(store, "a") == Lines{"a/B 3", "a/b 3", "a/b.tmp 7", "a/z 3"});
  CHECK(Listed(store, "a/deep") == Lines{"a/deep/er 9"});
  for (const char* no_folder : {"absent", "a/de", "top", "top/below"}) CHECK(Listed(store, no_folder) == Lines{});
}

inline void CheckNames(ObjectStore& store) {
  const std::string segment(kSegmentBytesMax, 'x');
  const std::string longest = segment + "/" + segment + "/" + std::string(kObjectNameBytesMax - 402, 'y');
  for (const std::string& name :
       Lines{"", "/a", "a/", "a//b", ".", "a/../b", "a b", "a?b", "a~", {"a\0b", 3}, segment + "x", longest + "y"}) {
    CAPTURE(name);
    CHECK(store.Put(name, "x").code() == StatusCode::kInvalidArgument);
    CHECK(store.Get(name, 1).code() == StatusCode::kInvalidArgument);
    CHECK(store.Remove(name).code() == StatusCode::kInvalidArgument);
    if (!name.empty()) CHECK(store.List(name).code() == StatusCode::kInvalidArgument);
  }
  for (const std::string& name : Lines{longest, "names/" + segment, "names/.A_z-9..b"}) {
    CHECK(store.Put(name, "x").ToString() == "OK");
    CHECK(Read(store, name) == "x");
  }
}

/// Requires: `store` is empty.
inline void CheckContract(ObjectStore& store) {
  CHECK(Listed(store, "") == Lines{});
  CheckContents(store);
  CheckListing(store);
  CheckNames(store);
}

}  // namespace orrery::backup::conformance
