// The signals that `jangada dev` catches, and which of them its command has got too.
//
// The command stays in our process group, so that the terminal and job control treat it as they
// would without us. A signal does not say whether it was sent to the group or to us alone. So a
// witness tells: a child in the same group that blocks these signals, and has one pending only if
// it was sent to the group. All on the main thread.
#pragma once

#include <span>
#include <vector>

namespace jangada::client::dev {

/// Unlike StopSignal's, these handlers stay: no second signal may end us before we have cleaned up.
void CatchSignals();
/// Those that were caught since the last call.
std::vector<int> TakeSignals();
/// SIG_BLOCK or SIG_UNBLOCK for the caught signals, on this thread.
void MaskSignals(int how);
/// In a child before its exec: a signal must not meet our handlers. Async-signal-safe.
void RestoreSignals();

/// If a SIGINT was caught, this process dies of one. Only that makes a shell stop its script.
void DieIfInterrupted();

/// The memory that `ps` shows as our command line. Empty: /proc does not say.
std::span<char> OwnCommandLine();
/// The witness's life, in a child that was forked with the signals blocked. It ends when the other
/// end of `socket` is closed. Async-signal-safe.
[[noreturn]] void RunWitness(int socket, std::span<char> command_line);
/// Whether the witness at `socket` has got `signal` since it was last asked. False if it is gone.
bool AskWitness(int socket, int signal);

}  // namespace jangada::client::dev
