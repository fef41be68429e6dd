#pragma once

#include <map>
#include <string>
#include <type_traits>
#include <vector>

#include "api/region.h"
#include "runtime/base/bytes.h"
#include "runtime/base/time.h"

/// How plain structs travel: both directions are one list of fields, in a function for each message:
///
///   void VisitFields(Is<TakeRequest> auto& m, auto& fields) { fields(m.count); }
///
/// It stands in this namespace, before WriteFields or ReadFields are used with the message.
namespace orrery::field_codec {

inline constexpr uint8_t kFormat = 1;

template <class T, class Message>
concept Is = std::is_same_v<std::remove_const_t<T>, Message>;

class Writer {
 public:
  explicit Writer(Bytes& out) : out_(out) { out_.Fixed8(kFormat); }

  template <class... Fields>
  void operator()(const Fields&... fields) {
    (One(fields), ...);
  }

 private:
  void One(uint64_t value) { out_.Varint(value); }
  void One(uint32_t value) { out_.Varint(value); }
  void One(uint8_t value) { out_.Fixed8(value); }
  void One(const std::string& text) { out_.LengthPrefixed(text); }
  void One(seconds span) { out_.Varint(static_cast<uint64_t>(span.count())); }
  void One(const Region& region) { EncodeRegion(region, out_); }
  void One(const RegionEpoch& epoch) { (*this)(epoch.version, epoch.conf_version); }
  void One(const StoreLife& life) { (*this)(life.store, life.incarnation); }
  template <class Tag>
  void One(StrongId<Tag> id) {
    out_.Varint(id.value());
  }
  template <class Tag>
  void One(StrongNumber<Tag> number) {
    out_.Varint(number.value());
  }
  template <class T>
  void One(const std::vector<T>& list) {
    out_.Varint(list.size());
    for (const T& one : list) One(one);
  }
  void One(const std::map<std::string, std::string>& map) {
    out_.Varint(map.size());
    for (const auto& [key, value] : map) (*this)(key, value);
  }
  template <class T>
  void One(const T& message) {
    VisitFields(message, *this);
  }

  Encoder out_;
};

class Reader {
 public:
  explicit Reader(ByteView in) : in_(in) {
    if (in_.Fixed8() != kFormat) wrong_format_ = true;
  }

  template <class... Fields>
  void operator()(Fields&... fields) {
    (One(fields), ...);
  }

  /// kCorruption, kVersionMismatch; `what` names the message.
  Status Finish(std::string_view what) const {
    if (in_.ok() && wrong_format_) {
      return Status(StatusCode::kVersionMismatch, std::string(what) + " message has an unknown format");
    }
    return in_.Finish(std::string(what) + " message");
  }

 private:
  void One(uint64_t& value) { value = in_.Varint(); }
  void One(uint32_t& value) { value = static_cast<uint32_t>(in_.Varint()); }
  void One(uint8_t& value) { value = in_.Fixed8(); }
  void One(std::string& text) { text = std::string(in_.LengthPrefixed()); }
  void One(seconds& span) { span = seconds(static_cast<int64_t>(in_.Varint())); }
  void One(Region& region) { region = DecodeRegion(in_); }
  void One(RegionEpoch& epoch) { (*this)(epoch.version, epoch.conf_version); }
  void One(StoreLife& life) { (*this)(life.store, life.incarnation); }
  template <class Tag>
  void One(StrongId<Tag>& id) {
    id = StrongId<Tag>(in_.Varint());
  }
  template <class Tag>
  void One(StrongNumber<Tag>& number) {
    number = StrongNumber<Tag>(in_.Varint());
  }
  template <class T>
  void One(std::vector<T>& list) {
    const uint64_t count = in_.Varint();
    for (uint64_t i = 0; i < count && in_.ok(); ++i) One(list.emplace_back());
  }
  void One(std::map<std::string, std::string>& map) {
    const uint64_t count = in_.Varint();
    for (uint64_t i = 0; i < count && in_.ok(); ++i) {
      std::string key;
      (*this)(key);
      (*this)(map[key]);
    }
  }
  template <class T>
  void One(T& message) {
    VisitFields(message, *this);
  }

  Decoder in_;
  bool wrong_format_ = false;
};

template <class Message>
Bytes WriteFields(const Message& message) {
  Bytes bytes;
  Writer writer(bytes);
  writer(message);
  return bytes;
}

template <class Message>
Result<Message> ReadFields(ByteView bytes, std::string_view what) {
  Message message{};
  Reader reader(bytes);
  reader(message);
  ORRERY_RETURN_IF_ERROR(reader.Finish(what));
  return message;
}

}  // namespace orrery::field_codec
