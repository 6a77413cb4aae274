// jangada: the command line. Its table of commands, a line for each part of it; each part is in the
// file of its name (topic_command.cc, ...). The exit code says how it went (exit_code.h).
#include "base/compat/grpc_log.h"
#include "base/compat/grpc_process.h"
#include "base/x509_lifetime.h"
#include "client/cli/apply/apply_command.h"
#include "client/cli/command_line.h"
#include "client/cli/commands/cert_command.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/dev/dev_command.h"
#include "client/cli/mirror/mirror_command.h"

int main(int argc, char** argv) {
  jangada::x509::KeepOpenSslAtExit();
  jangada::compat::IgnoreLockOrder();
  jangada::compat::PrintGrpcErrors();
  using jangada::client::Command;
  Command jangada{
      .name = "jangada",
      .about = "The command line of Jangada, a replicated, partitioned log",
      .examples = {{"Create a topic, produce records and consume them",
                    "jangada topic create events --partitions 6"},
                   {"", "echo 'hello, raft' | jangada produce events"},
                   {"", "jangada consume events"},
                   {"Check the cluster's health", "jangada status"},
                   {"All about a command", "jangada topic create --help"}},
      .commands = {jangada::client::CausesRow(),         jangada::client::TopicCommands(),
                   jangada::client::ProduceRow(),        jangada::client::ConsumeRow(),
                   jangada::client::OffsetsRow(),        jangada::client::ClusterCommands(),
                   jangada::client::PartitionCommands(), jangada::client::GroupCommands(),
                   jangada::client::QueueCommands(),     jangada::client::TransactionCommands(),
                   jangada::client::NodeCommands(),      jangada::client::ConfigCommands(),
                   jangada::client::UserCommands(),      jangada::client::AclCommands(),
                   jangada::client::QuotaCommands(),     jangada::client::ApplyRow(),
                   jangada::client::LogLevelRow(),       jangada::client::WaitRow(),
                   jangada::client::RecoverRow(),        jangada::client::BucketCommands(),
                   jangada::client::MirrorCommands(),    jangada::client::BenchCommands(),
                   jangada::client::CertCommands(),      jangada::client::ProfileCommands(),
                   jangada::client::LoginRow(),          jangada::client::LogoutRow(),
                   jangada::client::WhoAmIRow(),         jangada::client::DevRow()}};
  return jangada::client::RunCommandLine(std::move(jangada), {argv + 1, argv + argc});
}
