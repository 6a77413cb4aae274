// SavedNote: where background work remembers how far it has come. Without `save`, a restart begins
// again.
#pragma once

#include <functional>
#include <string>

namespace jangada::server {

struct SavedNote {
  std::string loaded;                     // what `save` was given last; may be empty
  std::function<void(std::string)> save;  // must not block
};

}  // namespace jangada::server
