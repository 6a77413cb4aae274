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
};

Option SourceOption(MirrorOptions* options, bool required = true);
Option TopicsOption(MirrorOptions* options);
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
Command MirrorOffsetsRow();

}  // namespace jangada::client
