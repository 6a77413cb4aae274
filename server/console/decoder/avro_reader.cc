// The ValueReader of Avro. Avro's C library decodes; this prints the result with the names and
// logical types of AvroSchema. Runs in the decoder process, which has one thread.
#include <avro.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>
#include <vector>

#include "server/console/decoder/avro_logical_types.h"
#include "server/console/decoder/avro_schema.h"
#include "server/console/decoder/value_reader.h"

namespace jangada::server::console {
namespace {

/// The memory of Avro's library. It is bounded because the library allocates whatever length a
/// value declares, and freed at once because the library leaks after errors.
class AvroArena {
 public:
  static constexpr size_t kMaxBytes = 32 << 20;

  /// From now on the library allocates here.
  void Use() { avro_set_allocator(&Reallocate, this); }
  bool is_exhausted() const { return is_exhausted_; }

 private:
  static void* Reallocate(void* arena, void* old_block, size_t old_size, size_t size) {
    constexpr size_t kBlockOverheadBytes = 16;
    auto& self = *static_cast<AvroArena*>(arena);
    if (size == 0) return nullptr;
    if (size > kMaxBytes || self.bytes_ + size > kMaxBytes) {
      self.is_exhausted_ = true;
      return nullptr;
    }
    self.bytes_ += size + kBlockOverheadBytes;
    char* block = self.blocks_.emplace_back(std::make_unique_for_overwrite<char[]>(size)).get();
    if (old_block != nullptr) std::memcpy(block, old_block, std::min(old_size, size));
    return block;
  }

  std::vector<std::unique_ptr<char[]>> blocks_;
  size_t bytes_ = 0;
  bool is_exhausted_ = false;
};

Status Checked(int avro_result) {
  if (avro_result == 0) return {};
  const std::string why = avro_strerror();
  return BadValue(why.find("memory buffer") == std::string::npos ? why : "they end too early");
}

class AvroReader final : public ValueReader {
 public:
  Status Parse(std::span<const SchemaSource> sources);
  std::string type_name() const override { return schema_.root().full_name; }
  Status Read(std::string_view bytes, JsonWriter& out) override;

 private:
  using Type = AvroSchema::Type;

  Status Decode(std::string_view bytes, avro_value_t& value) const;
  Status Print(const avro_value_t& value, const Type& type, JsonWriter& out) const;
  Status PrintMembers(const avro_value_t& value, const Type& type, JsonWriter& out) const;
  Status PrintBranch(const avro_value_t& value, const Type& type, JsonWriter& out) const;

  AvroSchema schema_;
  AvroArena arena_;  // holds `values_class_`
  avro_value_iface_t* values_class_ = nullptr;
};

std::string LogicalTypeOf(const nlohmann::json& type) {
  const auto name = type.find("logicalType");
  return name != type.end() && name->is_string() ? name->get<std::string>() : "";
}

void PrintInteger(int64_t number, const nlohmann::json& type, JsonWriter& out) {
  const std::optional<std::string> time = AvroTimeText(LogicalTypeOf(type), number);
  time ? out.String(*time) : out.Literal(std::to_string(number));
}

void PrintBytes(std::string_view bytes, const nlohmann::json& type, JsonWriter& out) {
  std::optional<std::string> decimal;
  if (LogicalTypeOf(type) == "decimal") decimal = AvroDecimalText(bytes, type.value("scale", 0));
  decimal ? out.Literal(*decimal) : out.Bytes(bytes);
}

/// The getters fail only for a value of another type.
void PrintScalar(const avro_value_t& value, const nlohmann::json& type, JsonWriter& out) {
  int32_t small = 0;
  int64_t large = 0;
  float single = 0;
  double real = 0;
  const char* text = nullptr;
  const void* bytes = nullptr;
  size_t size = 0;
  switch (avro_value_get_type(&value)) {
    case AVRO_BOOLEAN:
      avro_value_get_boolean(&value, &small);
      return out.Literal(small != 0 ? "true" : "false");
    case AVRO_INT32: avro_value_get_int(&value, &small); return PrintInteger(small, type, out);
    case AVRO_INT64: avro_value_get_long(&value, &large); return PrintInteger(large, type, out);
    case AVRO_FLOAT: avro_value_get_float(&value, &single); return out.Real(single);
    case AVRO_DOUBLE: avro_value_get_double(&value, &real); return out.Real(real);
    case AVRO_STRING:
      avro_value_get_string(&value, &text, &size);  // the size counts a final NUL
      return out.String({text, std::max<size_t>(size, 1) - 1});
    case AVRO_BYTES: avro_value_get_bytes(&value, &bytes, &size); break;
    case AVRO_FIXED: avro_value_get_fixed(&value, &bytes, &size); break;
    default: return out.Literal("null");
  }
  PrintBytes({static_cast<const char*>(bytes), size}, type, out);
}

Status AvroReader::Parse(std::span<const SchemaSource> sources) {
  TRY(schema_.Parse(sources));
  arena_.Use();
  avro_schema_t layout = nullptr;
  if (avro_schema_from_json_length(schema_.layout().data(), schema_.layout().size(), &layout) ==
      0) {
    values_class_ = avro_generic_class_from_schema(layout);
  }
  if (values_class_ == nullptr) return BadSchema(avro_strerror());
  return {};
}

Status AvroReader::Read(std::string_view bytes, JsonWriter& out) {
  AvroArena arena;
  arena.Use();
  avro_value_t value;
  const Status decoded = Decode(bytes, value);
  if (decoded.ok()) return Print(value, schema_.root(), out);
  // Serializers write a value that is only bytes without its length.
  if (schema_.layout() == R"("bytes")") {
    PrintBytes(bytes, *schema_.root().json, out);
    return {};
  }
  if (!arena.is_exhausted()) return decoded;
  return BadValue("they declare more than " + std::to_string(AvroArena::kMaxBytes >> 20) + " MiB");
}

Status AvroReader::Decode(std::string_view bytes, avro_value_t& value) const {
  avro_reader_t input = avro_reader_memory(bytes.data(), static_cast<int64_t>(bytes.size()));
  TRY(Checked(avro_generic_value_new(values_class_, &value)));
  TRY(Checked(avro_value_read(input, &value)));
  if (avro_skip(input, 1) == 0) return BadValue("more of them follow the value");
  return {};
}

Status AvroReader::Print(const avro_value_t& value, const Type& type, JsonWriter& out) const {
  switch (avro_value_get_type(&value)) {
    case AVRO_RECORD:
    case AVRO_MAP:
    case AVRO_ARRAY: return PrintMembers(value, type, out);
    case AVRO_UNION: return PrintBranch(value, type, out);
    case AVRO_ENUM: {
      int index = 0;
      TRY(Checked(avro_value_get_enum(&value, &index)));
      const nlohmann::json& symbols = type.json->at("symbols");
      if (index < 0 || std::cmp_greater_equal(index, symbols.size())) {
        return BadValue(type.full_name + " has no symbol " + std::to_string(index));
      }
      out.String(symbols.at(index).get_ref<const std::string&>());
      break;
    }
    default: PrintScalar(value, *type.json, out);
  }
  return out.CheckBounds();
}

Status AvroReader::PrintMembers(const avro_value_t& value, const Type& type,
                                JsonWriter& out) const {
  const avro_type_t kind = avro_value_get_type(&value);
  size_t size = 0;
  TRY(Checked(avro_value_get_size(&value, &size)));
  Type member_type;
  if (kind == AVRO_RECORD) {
    size = type.json->at("fields").size();  // the layout may have one more
  } else {
    member_type = schema_.Resolve(type.Inner(type.json->at(kind == AVRO_MAP ? "values" : "items")));
  }
  TRY(out.Open(kind == AVRO_ARRAY ? '[' : '{'));
  for (size_t i = 0; i < size; ++i) {
    avro_value_t member;
    const char* key = nullptr;
    TRY(Checked(avro_value_get_by_index(&value, i, &member, &key)));
    if (kind == AVRO_MAP) out.Key(key);
    if (kind == AVRO_RECORD) {
      const nlohmann::json& field = type.json->at("fields").at(i);
      out.Key(field.at("name").get_ref<const std::string&>());
      member_type = schema_.Resolve(type.Inner(field.at("type")));
    }
    TRY(Print(member, member_type, out));
  }
  return out.Close(kind == AVRO_ARRAY ? ']' : '}');
}

/// A union is shown as its value. Only a record among several choices also gets its name.
Status AvroReader::PrintBranch(const avro_value_t& value, const Type& type, JsonWriter& out) const {
  int index = 0;
  avro_value_t branch;
  TRY(Checked(avro_value_get_discriminant(&value, &index)));
  TRY(Checked(avro_value_get_current_branch(&value, &branch)));
  const nlohmann::json& choices = *type.json;
  const Type chosen = schema_.Resolve(type.Inner(choices.at(index)));
  const bool is_only_choice =
      choices.size() == 1 || (choices.size() == 2 && choices.at(1 - index) == "null");
  if (is_only_choice || avro_value_get_type(&branch) != AVRO_RECORD) {
    return Print(branch, chosen, out);
  }
  TRY(out.Open('{'));
  out.Key(chosen.full_name);
  TRY(Print(branch, chosen, out));
  return out.Close('}');
}

}  // namespace

Result<std::unique_ptr<ValueReader>> MakeAvroReader(std::span<const SchemaSource> sources) {
  auto reader = std::make_unique<AvroReader>();
  TRY(reader->Parse(sources));
  return std::unique_ptr<ValueReader>(std::move(reader));
}

}  // namespace jangada::server::console
