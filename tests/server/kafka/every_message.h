// Every message of the Kafka door by its key, to be read and written again by tests that go over
// all.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "server/kafka/protocol/codec.h"
#include "tests/server/kafka/every_request.h"
#include "tests/server/kafka/golden.h"

namespace jangada::server::kafka::testing {

struct Outcome {
  bool read = false;
  std::string why;
  size_t left = 0;
  std::string written_again;
};

template <class M>
Outcome ReadAndWrite(const std::string& bytes, int16_t version, bool flexible) {
  Reader reader(Bytes::Copy(bytes));
  reader.SetVersion(version, flexible);
  M message;
  reader.ReadMessage(message);
  if (!reader.ok()) return {.why = reader.Why()};
  Writer writer;
  writer.SetVersion(version, flexible);
  writer.WriteMessage(message);
  Outcome outcome{.read = true, .left = reader.remaining()};
  for (const Bytes& piece : writer.Finish()) outcome.written_again += piece.view();
  outcome.written_again.erase(0, 4);
  return outcome;
}

/// Reads `bytes` as a message of the key, version and direction of `of`, and writes it again.
using Try = std::function<Outcome(const std::string& bytes, const GoldenVector& of)>;

template <class Request>
void Add(std::map<int16_t, Try>* tries) {
  (*tries)[Request::kKey] = [](const std::string& bytes, const GoldenVector& of) {
    const bool flexible = of.version >= Request::kFlexibleSince;
    return of.is_request ? ReadAndWrite<Request>(bytes, of.version, flexible)
                         : ReadAndWrite<typename Request::Response>(bytes, of.version, flexible);
  };
}

template <class... Requests>
std::map<int16_t, Try> AddAll(TypeList<Requests...>) {
  std::map<int16_t, Try> tries;
  (Add<Requests>(&tries), ...);
  return tries;
}

inline const std::map<int16_t, Try>& Tries() {
  static const std::map<int16_t, Try> tries = AddAll(EveryRequest());
  return tries;
}

}  // namespace jangada::server::kafka::testing
