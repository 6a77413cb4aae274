#include "tests/sim/transaction_calls.h"

#include <utility>

#include "server/broker/group_broker.h"
#include "server/broker/transaction_broker.h"

namespace jangada::sim {
namespace {

using server::Broker;
using server::ProduceResult;
using server::ProducerIdentity;

Status StatusOfStaging(const Result<server::OffsetErrors>& errors) {
  if (!errors.ok()) return errors.error();
  return StatusOf(errors->each.empty() ? errors->error : errors->each.front());
}

class BrokerCalls final : public TransactionCalls {
 public:
  explicit BrokerCalls(ClientContext& context) : context_(context) {}

  void Send(NodeId to, const server::InitTransactions& request,
            Done<ProducerIdentity> done) override {
    Ask(to, std::move(done), [request](Broker& broker, Callback<Result<ProducerIdentity>> reply) {
      broker.transactions().Init(request, std::move(reply));
    });
  }
  void Send(NodeId to, const server::AddToTransaction& request, Done<Unit> done) override {
    Ask(to, std::move(done), [request](Broker& broker, Callback<Result<Unit>> reply) {
      broker.transactions().Add(request, AsUnit(std::move(reply)));
    });
  }
  void Send(NodeId to, const server::ProduceRequest& request, Done<ProduceResult> done) override {
    Ask(to, std::move(done), [request](Broker& broker, Callback<Result<ProduceResult>> reply) {
      broker.Produce(request, std::move(reply));
    });
  }
  void Send(NodeId to, const server::StageOffsets& request, Done<Unit> done) override {
    Ask(to, std::move(done), [request](Broker& broker, Callback<Result<Unit>> reply) {
      broker.groups().Stage(request, [reply = AsUnit(std::move(reply))](
                                         const Result<server::OffsetErrors>& errors) mutable {
        reply(StatusOfStaging(errors));
      });
    });
  }
  void Send(NodeId to, const server::EndTransaction& request,
            Done<ProducerIdentity> done) override {
    Done<ProducerIdentity> ended = [request,
                                    done = std::move(done)](const Result<ProducerIdentity>& next) {
      done(next.ok() && !request.raises_epoch ? Result<ProducerIdentity>(request.producer) : next);
    };
    Ask(to, std::move(ended), [request](Broker& broker, Callback<Result<ProducerIdentity>> reply) {
      broker.transactions().End(request, std::move(reply));
    });
  }

 private:
  template <class T, class Question>
  void Ask(NodeId to, Done<T> done, Question question) {
    context_.client_network.Ask<T>(to, context_.swarm.transactions.call_timeout_us,
                                   std::move(question), std::move(done));
  }

  ClientContext& context_;
};

}  // namespace

std::unique_ptr<TransactionCalls> MakeBrokerCalls(ClientContext& context) {
  return std::make_unique<BrokerCalls>(context);
}

}  // namespace jangada::sim
