#include "client/cli/balance/move_window.h"

#include <algorithm>

namespace jangada::client {
namespace {

/// Moves begin in steps, so the rate of one step's time must be saved up.
constexpr int64_t kMostSavedUs = 1'000'000;

}  // namespace

MoveWindow::MoveWindow(const Layout& layout, int64_t rate, std::optional<int64_t> parallel,
                       int64_t now_us)
    : layout_(layout),
      rate_(static_cast<double>(rate)),
      parallel_(parallel),
      most_moves_(
          std::max(std::clamp(kMovesPerNode * std::ssize(layout.nodes), kLeastMoves, kMostMoves),
                   parallel.value_or(0))),
      paid_until_us_(now_us - static_cast<int64_t>(kSmallSeconds * 1e6)) {}

bool MoveWindow::IsSmall(const Move& move) const {
  const bool is_size_known = std::ranges::any_of(move.from, [this](int32_t id) {
    return layout_.nodes.contains(id) && layout_.nodes.at(id).view.live;
  });
  return is_size_known && static_cast<double>(move.copy_bytes) <= rate_ * kSmallSeconds;
}

std::optional<MoveWindow::Kind> MoveWindow::Admit(const Move& move, int64_t now_us) {
  if (free_ + bulk_ + limited_ >= most_moves_ || unfinished_ >= 2 * most_moves_) return {};
  Kind kind = Kind::kFree;
  if (move.copies > 0) {
    if (now_us < paid_until_us_ || (parallel_ && bulk_ + limited_ >= *parallel_)) return {};
    // Large copies take the whole rate, so beside them a small one needs a share of it too.
    kind = IsSmall(move) && large_ == 0 ? Kind::kBulk : Kind::kLimited;
  }
  switch (kind) {
    case Kind::kFree: ++free_; break;
    case Kind::kLimited:
      if (limited_ >= parallel_.value_or(kLimitedAtOnce)) return {};
      ++limited_;
      if (!IsSmall(move)) ++large_;
      break;
    case Kind::kBulk:
      if (static_cast<double>(bulk_bytes_) >= rate_ * kBulkSeconds) return {};
      ++bulk_;
      bulk_bytes_ += move.copy_bytes;
      paid_until_us_ = std::max(paid_until_us_, now_us - kMostSavedUs) +
                       static_cast<int64_t>(1e6 * static_cast<double>(move.copy_bytes) / rate_);
      break;
  }
  ++unfinished_;
  return kind;
}

void MoveWindow::OnArrived(const Move& move, Kind kind, int64_t now_us) {
  if (kind == Kind::kBulk) {
    --bulk_;
    bulk_bytes_ -= move.copy_bytes;
  } else if (kind == Kind::kLimited) {
    --limited_;
    if (!IsSmall(move)) --large_;
    paid_until_us_ = std::max(paid_until_us_, now_us);  // it has left nothing to save up
  }
}

void MoveWindow::OnDone(Kind kind) {
  --unfinished_;
  if (kind == Kind::kFree) --free_;
}

}  // namespace jangada::client
