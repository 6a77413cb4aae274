// Plan: what a cluster lacks of a manifest. Making it reads the cluster, checks whatever can be
// checked beforehand, and changes nothing. It depends on no earlier run, so the run after an
// interrupted one plans the rest.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "client/cli/apply/manifest.h"
#include "client/cli/context.h"

namespace jangada::client::apply {

/// One line of the difference.
struct Difference {
  int line = 0;  // of the file
  bool creates = false;
  std::string kind = {};  // topic, queue, acl or quota
  std::string name = {};
  std::vector<std::string> details = {};
};

struct TopicChange {
  WantedTopic missing;  // only the numbers and settings that differ
  TopicView present;
};

struct Plan {
  std::vector<WantedAcl> acls;
  std::vector<WantedQuota> quotas;
  std::vector<WantedTopic> new_topics;
  std::vector<TopicChange> changed_topics;
  std::vector<WantedQueue> queues;  // only the topics and settings that differ
  std::vector<Difference> differences;
  bool acls_are_enforced = true;
};

/// An error that concerns one entry of the manifest begins with "line N: ".
Result<Plan> MakePlan(const Context& context, const Manifest& manifest);

std::vector<AclView> ViewsOf(std::span<const WantedAcl> acls);

/// The request that creates the topic.
NewTopic CreationOf(const WantedTopic& topic);

}  // namespace jangada::client::apply
