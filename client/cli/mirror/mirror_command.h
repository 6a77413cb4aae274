// jangada mirror: what its commands share. Each has a file of its own beside this one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/cli/context.h"
#include "client/cli/parser/command.h"
#include "client/mirror/clock.h"
#include "client/mirror/target.h"

namespace jangada::client {

struct MirrorOptions {
  std::string source;  // the path of its properties
  std::string topics;
  std::string groups = ".*";
  std::string exclude = {};  // of the topics
};

Option SourceOption(MirrorOptions* options, bool required = true);
Option TopicsOption(MirrorOptions* options);
Option ExcludeOption(MirrorOptions* options);
Option GroupsOption(MirrorOptions* options);

/// The options, checked.
struct MirrorSetup {
  static Result<MirrorSetup> Make(const Context& context, const MirrorOptions& options);

  mirror::SourceOptions source;  // empty where none was named
  mirror::NamePattern topics;
  mirror::NamePattern groups;
  mirror::Target target;
};

/// kNotFound, for a pattern that matches nothing.
Error NoneMatches(const std::string& what, const MirrorOptions& options);
/// What the mirroring processes do not copy, the faults first. Those that have stopped count if
/// they ran until `ago_ms` ago.
std::vector<mirror::Omission> OmissionsOf(const v1::DescribeMirrorsResponse& mirrors,
                                          int64_t ago_ms = 0);
/// The first of them, one a line and indented, and how many more there are.
std::string AsList(const std::vector<std::string>& lines);
/// "2m10s"; "unknown" where it is negative.
std::string AgeText(int64_t ms);

Command MirrorCommands();
Command MirrorPlanRow();
Command MirrorRunRow();
Command MirrorStatusRow();
Command MirrorVerifyRow();
Command MirrorPromoteRow();
Command MirrorDemoteRow();
Command MirrorTrimRow();
Command MirrorOffsetsRow();

}  // namespace jangada::client
