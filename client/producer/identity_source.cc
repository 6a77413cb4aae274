#include "client/producer/identity_source.h"

namespace jangada::client {

void IdentitySource::Ask() {
  if (asking_) return;
  asking_ = true;
  const std::string node = core_.nodes.Next();
  core_.wire.InitProducer(node, core_.options.try_timeout_ms,
                          [weak = weak_from_this(), node](const Reply<ProducerIdentity>& reply) {
                            if (const auto self = weak.lock()) self->OnAnswer(node, reply);
                          });
}

void IdentitySource::OnAnswer(const std::string& node, const Reply<ProducerIdentity>& reply) {
  asking_ = false;
  refusal_.reset();
  if (!reply.ok() && IsRefusal(reply.failure())) refusal_ = reply.failure().error;
  const bool may_pass = !reply.ok() && (reply.failure().disconnected || reply.failure().retriable);
  if (reply.ok()) {
    core_.nodes.Answered(node);
    identity_ = reply.value();
    ++generation_;
  } else if (may_pass) {
    core_.nodes.Failed(node);  // also where it answered: another may know a controller
  }
  if (reply.ok() || (may_pass && !core_.nodes.AllFailed())) return on_news_();
  asking_ = true;
  core_.loop.After(pause_ms_ * 1000, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->asking_ = false;
    self->on_news_();
  });
}

}  // namespace jangada::client
