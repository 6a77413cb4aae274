// NodeSettings: the options that the user has given the nodes of `jangada dev` with --set. The
// server judges their names and values. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace jangada::client::dev {

class NodeSettings {
 public:
  /// Leaves out the options that `jangada dev` must choose itself.
  explicit NodeSettings(const std::map<std::string, std::string>& given);

  /// OPTION=VALUE: the defaults of a throwaway node, and then the user's.
  std::vector<std::string> Of(int32_t node_id) const;
  /// The hosts in the user's addresses for Kafka clients.
  std::vector<std::string> KafkaHosts() const;
  bool empty() const { return taken_.empty(); }
  /// One sentence for each option that was left out.
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  std::map<std::string, std::string> taken_;
  std::vector<std::string> warnings_;
};

}  // namespace jangada::client::dev
