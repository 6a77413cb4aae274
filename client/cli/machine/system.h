// What the commands that set up this machine's node ask of the operating system: programs, files
// and addresses. Every call blocks. One thread.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/host_port.h"
#include "base/result.h"

namespace jangada::client {

/// Runs a program, without a shell, and returns what it printed. kNotFound: it cannot be started;
/// kFailedPrecondition: it failed, and the message is the first line that it printed.
Result<std::string> RunProgram(std::vector<std::string> words);

/// The jangada-server that was installed with this program.
std::filesystem::path ServerProgram();

/// "cannot `what` `path`: ...", with the reason that errno holds.
Error FileError(const std::string& what, const std::filesystem::path& path);

Result<std::string> ReadWholeFile(const std::filesystem::path& path);
/// Writes and syncs a file with the owner and the permissions of `model`.
Status WriteFileLike(const std::filesystem::path& model, const std::filesystem::path& path,
                     const std::string& text);
/// Renames, and syncs both folders.
Status RenameDurably(const std::filesystem::path& from, const std::filesystem::path& to);
/// `prefix` with the first number from 1 on that makes the name of no file.
std::filesystem::path UnusedPath(const std::string& prefix);

/// "host:port", an IPv6 address in brackets.
std::string AddressText(const HostPort& address);
bool IsWildcardHost(const std::string& host);
/// A server on this machine can listen at `host`.
bool IsOwnHost(const std::string& host);
/// The IP address from which this machine would reach `other`. Sends nothing. kUnavailable.
Result<std::string> OwnHostTowards(const HostPort& other);

}  // namespace jangada::client
