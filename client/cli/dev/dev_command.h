// jangada dev: a throwaway cluster for an application's tests, with faults if they are wanted.
#pragma once

#include "client/cli/parser/command.h"

namespace jangada::client {

Command DevRow();

}  // namespace jangada::client
