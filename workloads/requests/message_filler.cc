#include "workloads/requests/message_filler.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/unknown_field_set.h>

#include "runtime/base/assert.h"

namespace orrery {

void MessageFiller::FillFields(google::protobuf::Message& message, size_t index,
                               FunctionRef<size_t(const Field&)> count_of) {
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  const google::protobuf::Reflection& fields = *message.GetReflection();
  google::protobuf::UnknownFieldSet scalars;  // The wire format is the same for numbers of all types.
  for (int i = 0; i < type.field_count(); ++i) {
    const Field& field = *type.field(i);
    for (size_t n = 0, count = count_of(field); n < count; ++n) {
      if (field.cpp_type() == Field::CPPTYPE_MESSAGE) {
        FillMessage(
            field.is_repeated() ? *fields.AddMessage(&message, &field) : *fields.MutableMessage(&message, &field), n);
      } else if (field.cpp_type() == Field::CPPTYPE_STRING) {
        scalars.AddLengthDelimited(field.number(), BytesOf(field, index + n));
      } else if (const std::optional<uint64_t> number = NumberOf(field, index + n)) {
        scalars.AddVarint(field.number(), *number);
      }
    }
  }
  Bytes wire;
  const bool merged = scalars.SerializeToString(&wire) && message.MergeFromString(wire);
  ORRERY_ASSERT_THAT(merged, type.full_name());
}

}  // namespace orrery
