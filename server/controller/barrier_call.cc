#include "server/controller/barrier_call.h"

#include <string>

#include "jangada/v1/controller_calls.pb.h"

namespace jangada::server {

Result<Bytes> EncodeBarrierAnswer(const request::Answer& answer) {
  if (answer.error) return Error{*answer.error, answer.message};
  v1::controller::ReadBarrierResponse response;
  response.set_metadata_version(answer.version);
  return Bytes(response.SerializeAsString());
}

Result<request::Answer> DecodeBarrierAnswer(std::string_view bytes) {
  v1::controller::ReadBarrierResponse response;
  // Any metadata would pass a barrier at version 0.
  if (!response.ParseFromString(std::string(bytes)) || response.metadata_version() == 0) {
    return Error{ErrorCode::kInvalidArgument, "the answer to a read barrier names no version"};
  }
  request::Answer answer;
  answer.version = response.metadata_version();
  return answer;
}

}  // namespace jangada::server
