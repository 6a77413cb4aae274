// What a coordinator refuses at its limits, as `jangada status` tells it.
#pragma once

#include "base/troubles.h"

namespace jangada::server::groups {

inline constexpr troubles::Trouble kGroupsFull{
    .kind = "groups_full",
    .what = "had no room for more consumer groups and offsets",
    .impact =
        "a partition of __consumer_offsets was full, and refused new groups and first commits to "
        "the user that holds most of it",
    .next =
        "find unused groups with jangada group list and delete them, or all of one user with "
        "jangada user clean NAME (ANONYMOUS on an open cluster), or lower "
        "groups.offsets_retention_minutes"};

inline constexpr troubles::Trouble kMembersRefused{
    .kind = "group_members_refused",
    .what = "refused members of consumer groups",
    .impact =
        "a group has groups.max_members or 4 MiB of metadata, or a partition of "
        "__consumer_offsets has 10,000 groups with members or no room for their metadata",
    .next = "raise groups.max_members, or find the surplus consumers with jangada group list"};

inline constexpr troubles::Trouble kPatternsOutgrown{
    .kind = "group_patterns_outgrown",
    .what = "had no room for the topics that the patterns of a consumer group match",
    .impact = "its members go on reading, but not the new topics",
    .next = "narrow the patterns, or divide the group"};

inline constexpr troubles::Trouble kCommitsTooLarge{
    .kind = "commits_too_large",
    .severity = troubles::Severity::kNotice,
    .what = "refused commits that are too large",
    .impact = "an offset may carry 4 KiB of metadata, and a commit 4 MiB",
    .next = "let the consumers commit less at once"};

}  // namespace jangada::server::groups
