// GrpcPollers: keeps as few of gRPC's callback threads polling as the load needs. They take turns
// at one epoll set, and each event wakes an idle one to take over: twice the wake-ups that a single
// thread needs. gRPC has no option for their number, and a completion queue of our own would only
// add to them, one for each server. So the spare ones wait in the callback of a call that exists
// for this purpose and never leaves the process.
//
// That call is also the probe: if it is not answered within a tick, the polling threads are held
// up, and another one is let go. One object a process; it has a thread of its own.
#pragma once

#include <memory>

namespace jangada::server {

class GrpcPollers {
 public:
  GrpcPollers();
  ~GrpcPollers();  // lets all of them go
  GrpcPollers(const GrpcPollers&) = delete;
  GrpcPollers& operator=(const GrpcPollers&) = delete;

  /// The threads that wait. Any thread.
  int parked() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::server
