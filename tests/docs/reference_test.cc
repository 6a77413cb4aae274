// Generates the manual's reference tables from the program's own. With JANGADA_REWRITE=1 it writes
// the pages; without, it fails where a page is out of date. The program decides which rows a table
// has, and their first cells. The remaining cells and the order of the rows are written by hand.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "server/cluster/queue_config.h"
#include "server/cluster/topic_config.h"
#include "server/config/dynamic_config.h"
#include "server/grpc/access/rpc_rules.h"
#include "server/kafka/apis.h"
#include "server/monitoring/families.h"

namespace jangada::server {
namespace {

struct Row {
  std::vector<std::string> cells;  // the first one names the row
  std::string draft = {};          // the remaining cells of a row that the page lacks, as Markdown

  bool Matches(const std::string& line) const { return line.starts_with("| " + cells[0] + " |"); }

  std::string Generated() const {
    std::string text = "|";
    for (const std::string& cell : cells) text += cell.empty() ? " |" : " " + cell + " |";
    return text;
  }

  std::string Updated(const std::string& line) const {
    size_t bar = 0;
    for (size_t i = 0; i < cells.size() && bar != std::string::npos; ++i) {
      bar = line.find('|', bar + 1);
    }
    return Generated() + (bar == std::string::npos ? draft : line.substr(bar + 1));
  }
};

/// Puts `rows` into the tables whose first line begins with `header`. A new row follows the one
/// that precedes it in `rows`. REQUIRES: the page has such a table.
std::string Regenerated(const std::string& page, std::string_view header,
                        const std::vector<Row>& rows) {
  std::vector<std::string> lines;
  size_t first_row = 0;
  bool in_table = false;
  std::istringstream in(page);
  for (std::string line; std::getline(in, line);) {
    in_table = line.starts_with(header) || (in_table && line.starts_with('|'));
    if (!in_table || line.starts_with(header) || line.starts_with("| ---")) {
      if (in_table && first_row == 0) first_row = lines.size() + 2;
      lines.push_back(line);
      continue;
    }
    const auto row = std::ranges::find_if(rows, [&](const Row& one) { return one.Matches(line); });
    if (row != rows.end()) lines.push_back(row->Updated(line));
  }
  CHECK(first_row != 0);

  auto next = lines.begin() + first_row;
  for (const Row& row : rows) {
    auto found = std::find_if(lines.begin() + first_row, lines.end(),
                              [&](const std::string& line) { return row.Matches(line); });
    if (found == lines.end()) found = lines.insert(next, row.Generated() + row.draft);
    next = found + 1;
  }
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

void Generate(const std::string& name, std::string_view header, const std::vector<Row>& rows) {
  const std::string path = JANGADA_SOURCE_DIR "/" + name;
  std::ostringstream page;
  ASSERT_TRUE(page << std::ifstream(path).rdbuf()) << path;
  const std::string wanted = Regenerated(page.str(), header, rows);
  if (std::getenv("JANGADA_REWRITE") != nullptr) {
    ASSERT_TRUE(std::ofstream(path) << wanted << std::flush) << path;
    return;
  }
  EXPECT_TRUE(page.str() == wanted)
      << name << " is out of date; run: JANGADA_REWRITE=1 build/release/bin/reference_tests";
}

std::string Code(std::string_view text) {
  return text.empty() ? "empty" : "`" + std::string(text) + "`";
}

std::string ResourceOf(const grpc_api::Need& need) {
  using enum grpc_api::Need::On;
  switch (need.on) {
    case kCluster: return "the cluster";
    case kNamed: return "the " + std::string(security::NameOf(need.type));
    case kNamedOrCluster:
      return "the " + std::string(security::NameOf(need.type)) + " or the cluster";
    case kAnyTopic: return "any topic, or idempotent-write on the cluster";
    case kEveryTopic: return "every topic";
  }
  return {};
}

std::string RightsOf(const grpc_api::RpcRule& rule) {
  if (rule.needs.empty()) return rule.before_login ? "nothing, not even a login" : "nothing";
  std::string text;
  for (const grpc_api::Need& need : rule.needs) {
    std::string right = std::string(security::NameOf(need.operation)) + " on " + ResourceOf(need);
    if (!need.only_with.empty()) right = "(" + right + ")";
    if (!text.ends_with(right)) text += (text.empty() ? "" : "; ") + right;
  }
  return text;
}

/// Only a series shows the labels of its metric.
NodeStats StatsWithEverySeries() {
  NodeStats stats;
  stats.per_partition = true;
  stats.connections["grpc"] = 1;
  stats.troubles["kind"] = 1;
  stats.backup.emplace().age_ms = 0;
  stats.backup->sweep_faults = 0;
  stats.shards.resize(1);
  stats.replicas.peers.try_emplace(NodeId(2));
  stats.replicas.partitions.emplace_back().compacted = true;
  stats.replicas.queues.resize(1);
  stats.replicas.mirrors.push_back({.topic = "t", .has_source = true, .offsets_age_ms = 0});
  stats.mirror_processes.resize(1);
  stats.transport.peers.try_emplace(NodeId(2));
  stats.security.issuers.resize(1);
  stats.quotas.throttled.resize(1);
  stats.grpc.methods.push_back({.service = "Log", .method = "Produce"});
  stats.grpc.groups.emplace_back().complete = true;
  stats.kafka.requests.push_back({.request = "Fetch"});
  stats.tls.days_left = 1;
  stats.tls.failed_handshakes["grpc"] = 1;
  stats.tls.plaintext_connections["grpc"] = 1;
  return stats;
}

/// Makes `{a,b}` of `name{a="x",b="y"} 1`. REQUIRES: no value holds a comma, a brace or a `=`.
std::string LabelNamesOf(const std::string& series) {
  std::string names;
  for (size_t at = series.find('{'); at != std::string::npos; at = series.find(',', at + 1)) {
    names += series.substr(at, series.find('=', at) - at);
  }
  return names.empty() ? names : names + "}";
}

TEST(ReferenceTest, RowsComeAndGoAndKeepWhatWasWrittenByHand) {
  const std::string head = "| other |\n| b |\n\n| key | value | note |\n| --- | --- | --- |\n";
  EXPECT_EQ(Regenerated(head + "| b | old | kept |\n| gone | 1 | |\n\ntext\n", "| key |",
                        {{{"a", ""}, " |"}, {{"b", "new"}, " |"}, {{"c", "3"}, " draft |"}}),
            head + "| a | | |\n| b | new | kept |\n| c | 3 | draft |\n\ntext\n");
}

TEST(ReferenceTest, OptionsAreUpToDate) {
  std::set<std::string> live;
  for (const DynamicOption& one : DescribeDynamicOptions(RunningConfig(Config(), {}))) {
    live.insert(one.option.key);
  }
  std::vector<Row> rows;
  for (const ConfigOption& option : ConfigOptions()) {
    rows.push_back({{Code(option.key), Code(option.default_value), option.unit,
                     live.contains(option.key) ? "yes" : "", option.help}});
  }
  Generate("docs/reference/options.md", "| option |", rows);
}

TEST(ReferenceTest, TopicSettingsAreUpToDate) {
  std::vector<Row> rows;
  for (const TopicConfigRow& key : DescribeTopicConfig({})) {
    rows.push_back({{Code(key.name), Code(key.default_value)}, " " + key.documentation + " |"});
  }
  Generate("docs/reference/topic-settings.md", "| setting |", rows);
}

TEST(ReferenceTest, QueueSettingsAreUpToDate) {
  std::vector<Row> rows;
  for (const TopicConfigRow& key : DescribeQueueConfig({})) {
    rows.push_back({{Code(key.name), Code(key.default_value)}, " " + key.documentation + " |"});
  }
  Generate("docs/develop/queues.md", "| setting |", rows);
}

TEST(ReferenceTest, MetricsAreUpToDate) {
  std::vector<Row> rows;
  for (const Family& family : FamiliesOf(StatsWithEverySeries())) {
    // HELP, TYPE and the series. The last series of a histogram is its count, which has no `le`.
    std::vector<std::string> lines;
    std::istringstream text(Expose({family}));
    for (std::string line; std::getline(text, line);) lines.push_back(line);
    ASSERT_GT(lines.size(), 2U) << "give " << family.name() << " a series in StatsWithEverySeries";
    const std::string type = lines[1].substr(lines[1].rfind(' ') + 1);
    rows.push_back({{Code(family.name() + LabelNamesOf(lines.back())), type, family.help()}, " |"});
  }
  Generate("docs/reference/metrics.md", "| metric |", rows);
}

TEST(ReferenceTest, RightsOfCallsAreUpToDate) {
  std::vector<Row> rows;
  for (const grpc_api::RpcRule& rule : grpc_api::AllRules()) {
    rows.push_back({{Code(rule.rpc), RightsOf(rule)}, " |"});
  }
  Generate("docs/reference/rights.md", "| call |", rows);
}

TEST(ReferenceTest, KafkasRequestsAreUpToDate) {
  std::vector<Row> rows;
  for (const kafka::Api& api : kafka::Apis()) {
    std::string versions = std::to_string(api.min_version);
    if (api.max_version != api.min_version) versions += " - " + std::to_string(api.max_version);
    rows.push_back({{std::to_string(api.key), api.name, versions}, " |"});
  }
  Generate("docs/reference/kafka.md", "| key |", rows);
}

}  // namespace
}  // namespace jangada::server
