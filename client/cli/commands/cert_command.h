// jangada cert create, renew and list: a cluster's certificates, for those who have no authority.
// All arguments are checked before the first file is written.
#pragma once

#include "client/cli/parser/command.h"

namespace jangada::client {

Command CertCommands();

}  // namespace jangada::client
