// LocalLetterGate: the LetterGate of a node, made of its ACLs and its quotas. Any thread.
#pragma once

#include <cstddef>
#include <string>

#include "server/partition/queues/queue_host.h"
#include "server/quotas/throttle.h"
#include "server/security/security.h"

namespace jangada::server {

class LocalLetterGate final : public queues::LetterGate {
 public:
  LocalLetterGate(const security::Security& security, quotas::Throttle& throttle)
      : security_(security), throttle_(throttle) {}

  Status Admit(const Requester& writer, const std::string& topic) override;
  void Charge(const Requester& writer, size_t bytes) override;

 private:
  const security::Security& security_;
  quotas::Throttle& throttle_;
};

}  // namespace jangada::server
