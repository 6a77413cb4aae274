// LocalAdmin: this node's TrashAdmin and ConfigAdmin. Reads come from its metadata and its running
// options; changes go to the controller. Any thread.
#pragma once

#include "server/broker/config_admin.h"
#include "server/broker/trash_admin.h"
#include "server/node/node_services.h"

namespace jangada::server {

class LocalAdmin final : public TrashAdmin, public ConfigAdmin {
 public:
  /// `config`: the node's own. Both outlive this.
  LocalAdmin(const Config& config, NodeServices& services) : config_(config), services_(services) {}

  Result<TrashContents> ListTrash() const override;
  void UndeleteTopic(std::string name, std::optional<Uuid> id, std::string new_name,
                     Callback<Status> done) override;
  void PurgeTopic(std::string name, std::optional<Uuid> id, Callback<Status> done) override;
  void EraseTopic(std::string name, Callback<Status> done) override;

  std::vector<DynamicOption> DynamicOptions() const override;
  Status CheckCurrent() const override;
  Result<OptionLosses> LossesOf(const OptionChanges& changes, int64_t within_ms) const override;
  void AlterClusterConfig(const OptionChanges& changes, Callback<Status> done) override;

 private:
  const Config& config_;
  NodeServices& services_;
};

}  // namespace jangada::server
