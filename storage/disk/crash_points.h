// Named places where a crash must lose nothing that was acknowledged. A test sets the hook and ends
// the process there; outside of tests it is null and costs one load. Set before the store opens;
// any thread calls it.
#pragma once

#include <string_view>

namespace jangada::storage {

using CrashHook = void (*)(std::string_view point);
inline CrashHook crash_hook = nullptr;

inline void ReachCrashPoint(std::string_view point) {
  if (crash_hook != nullptr) crash_hook(point);
}

inline constexpr std::string_view kCrashBeforeSync = "before_sync";  // built, not yet written
inline constexpr std::string_view kCrashAfterSync = "after_sync";    // durable, mark not yet noted
inline constexpr std::string_view kCrashAfterMark = "after_mark";    // noted, nobody told
inline constexpr std::string_view kCrashBeforeCut = "before_cut";
inline constexpr std::string_view kCrashInReplace = "in_replace";  // some rows are in the batch
inline constexpr std::string_view kCrashInRewrite = "in_rewrite";  // a gap is in the batch
inline constexpr std::string_view kCrashAfterRewrite = "after_rewrite";  // durable, nobody told
inline constexpr std::string_view kCrashAfterOpen =
    "after_open";  // recovered, damage not yet marked

// Of the segment log: beginning it, writing, opening, reclaiming.
inline constexpr std::string_view kCrashBeforeBegin = "before_begin";  // its first file is there
inline constexpr std::string_view kCrashAfterBegin = "after_begin";    // mark not yet noted
inline constexpr std::string_view kCrashAfterNewSegment = "after_new_segment";
inline constexpr std::string_view kCrashAfterFrameWrite = "after_frame_write";  // not yet synced
inline constexpr std::string_view kCrashAfterFrameSync = "after_frame_sync";    // not yet applied
inline constexpr std::string_view kCrashInReplay = "in_replay";
inline constexpr std::string_view kCrashInResume = "in_resume";        // not yet flushed
inline constexpr std::string_view kCrashAfterResume = "after_resume";  // mark not yet noted
inline constexpr std::string_view kCrashInRebuild = "in_rebuild";      // after each of its steps
inline constexpr std::string_view kCrashBeforeFlush = "before_flush";
inline constexpr std::string_view kCrashBeforeSweep = "before_sweep";
inline constexpr std::string_view kCrashAfterPunch = "after_punch";
inline constexpr std::string_view kCrashAfterZero = "after_zero";  // not yet noted
inline constexpr std::string_view kCrashAfterMove = "after_move";  // the old copy is still there
inline constexpr std::string_view kCrashAfterRetire = "after_retire";

}  // namespace jangada::storage
