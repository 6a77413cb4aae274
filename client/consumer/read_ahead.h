// ReadAhead: what a consumer has fetched and its user has not polled yet, and how far the user is
// in every partition. The consumer's loop puts pieces in, any thread takes them out.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "client/wire/wire.h"

namespace jangada::client {

class ReadAhead {
 public:
  /// Consecutive answers of a leader; or why the reading of the partition has ended. It stays
  /// compressed, so that the bound on bytes holds, until Poll decodes it on its caller's thread.
  struct Piece {
    TopicPartition where;
    uint64_t generation = 0;  // of the assignment that it was fetched for; 0: of a whole topic
    int64_t from = 0;         // no record lies before this offset; the first batch may begin before
    int64_t end = 0;          // reading goes on here
    std::vector<Bytes> batches;
    int64_t high_watermark = 0;
    int64_t log_start_offset = 0;
    size_t bytes = 0;
    std::string topic_id = {};
    std::optional<Error> error = {};
    // How far polls have come. A batch is decoded once, however many polls share its records.
    size_t next_batch = 0;
    std::vector<Record> decoded = {};  // of the batch before that one
    size_t next_record = 0;            // of `decoded`
  };

  // ---- the loop ----
  /// The partition is read under a new generation: pieces of an older one are forgotten, and not
  /// shown any more. Without a position: it is not known yet.
  void Assign(const TopicPartition& where, uint64_t generation, std::optional<int64_t> position);
  /// Forgets the pieces that nobody has taken; answers where the first of them began, or would
  /// have. nullopt: that is not known, or the partition is not assigned.
  std::optional<int64_t> GiveBack(const TopicPartition& where);
  /// Where reading goes on, if the partition is assigned and has no pieces.
  void GoOnAt(const TopicPartition& where, int64_t position);
  void Forget(const TopicPartition& where);
  /// Joins it to the partition's last piece while both together have at most `most_bytes`. A reader
  /// that took one small answer at a time would fall behind as soon as its polls cost time.
  void Push(Piece piece, size_t most_bytes = 0);

  // ---- any thread ----
  /// The oldest piece, with the newest high watermark; nothing when the timeout passed, or after
  /// Wakeup. An error's partition is forgotten with it.
  std::optional<Piece> Take(int64_t timeout_ms);
  void Wakeup();
  /// Takes back a piece that was taken, whose records before `from` are polled. False: the
  /// partition has moved on since, and `piece` is as it was.
  bool PutBack(Piece* piece, int64_t from);
  /// False: the partition was assigned anew since a piece of `generation` was taken, which must not
  /// be shown.
  bool IsShown(const TopicPartition& where, uint64_t generation) const;
  /// The same, and the reading of the partition ends.
  bool End(const TopicPartition& where, uint64_t generation);

  bool assigned(const TopicPartition& where) const;
  /// Of the next piece to take.
  std::optional<int64_t> position(const TopicPartition& where) const;
  std::vector<TopicPartition> assignment() const;
  /// Of one of those that have any.
  std::string trouble() const;
  /// What a partition waits for, or a topic (partition -1); empty: nothing.
  void set_trouble(const TopicPartition& where, std::string trouble);

 private:
  struct Entry {
    uint64_t generation = 0;  // in which it was assigned; pieces of later ones follow it
    std::optional<int64_t> position;
    int64_t high_watermark = 0;  // of its newest piece
    int64_t taken_end = -1;      // of the piece that was taken last
  };

  void ForgetPieces(const TopicPartition& where);

  // Under mutex_.
  mutable std::mutex mutex_;
  std::condition_variable filled_;
  bool woken_ = false;
  std::deque<Piece> pieces_;  // invariant: each of its partition's present generation, or of 0
  std::map<TopicPartition, Entry> entries_;
  std::map<TopicPartition, std::string> troubles_;  // none is empty
};

}  // namespace jangada::client
