// The causes that name stored denies and quotas that can match nothing. They are notices, because
// the cluster serves as it did before they were stored.
#include <string>
#include <utility>
#include <vector>

#include "server/diagnosis/cause_list.h"

namespace jangada::diagnosis {
namespace {

void AddUnmatched(const UnmatchedRuleSet& rules, Finding finding, CauseList& causes) {
  constexpr size_t kMaxRuleBytes = 200;
  if (rules.count == 0) return;
  std::vector<std::string> shown;
  for (const std::string& rule : rules.examples)
    shown.push_back("`" + Shown(rule, kMaxRuleBytes) + "`");
  const int64_t more = rules.count - std::ssize(shown);
  if (more > 0) shown.push_back(Counted(more, "more"));
  finding.severity = v1::Cause::NOTICE;
  finding.what = Counted(rules.count, finding.what);
  finding.impact = Listed(std::move(shown));
  causes.Add(finding);
}

}  // namespace

void FindUnmatchedRules(const Evidence& evidence, CauseList& causes) {
  AddUnmatched(
      evidence.unmatched_denies,
      {.kind = "deny_matches_nothing",
       .what = "{deny|denies} can match nothing",
       .next =
           "create what was meant, and delete the mistake: jangada acl list says what is wrong"},
      causes);
  AddUnmatched(evidence.unmatched_quotas,
               {.kind = "quota_matches_nothing",
                .what = "{quota|quotas} can match no client",
                .next = "set it for a name without a type, a pattern or blanks around it, and "
                        "delete the mistake: jangada quota delete"},
               causes);
}

}  // namespace jangada::diagnosis
