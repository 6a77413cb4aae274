#include "server/backup/point/point_loader.h"

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/steps.h"
#include "server/backup/catalog.h"
#include "server/backup/point/point_builder.h"
#include "server/backup/point/point_commits.h"
#include "server/backup/point/prefetcher.h"
#include "server/bucket/envelope.h"
#include "server/controller/records.h"

namespace jangada::server::backup {
namespace {

/// Beyond so many damaged ones in a row, no older image is tried.
constexpr int32_t kImagesToTry = 16;

std::optional<int64_t> DateOf(const std::string& key) {
  const std::optional<bucket::DatedKey> name = bucket::DatedKey::Parse(key);
  return name ? std::optional(name->date_ms) : std::nullopt;
}

class PointLoader : public std::enable_shared_from_this<PointLoader> {
 public:
  PointLoader(const Context& context, const PointQuery& query, Callback<Result<PointPtr>> done)
      : context_(context), point_{.query = query}, done_(std::move(done)) {}

  void Start() {
    const std::string folder = bucket::ImagesFolder(query().backup, query().generation);
    context_.store().List({.prefix = folder,
                           .after = bucket::KeyBefore(folder, query().until_ms),
                           .limit = kImagesToTry},
                          context_.executor,
                          std::bind_front(&PointLoader::OnImagesListed, shared_from_this()));
  }

 private:
  const PointQuery& query() const { return point_.query; }

  // ---- the image ----

  void OnImagesListed(const Result<storage::ObjectListing>& listing) {
    if (!listing.ok()) return done_(listing.error());
    listed_.assign(listing->objects.begin(), listing->objects.end());
    ReadImage();
  }

  /// Reads all copies of the newest image that has a sound one.
  void ReadImage() {
    const bool is_found = point_.image_copies > 0;
    if (!listed_.empty() && (!is_found || DateOf(listed_.front().key) == point_.image_ms)) {
      return context_.store().Get({.key = listed_.front().key}, context_.executor,
                                  std::bind_front(&PointLoader::OnImage, shared_from_this()));
    }
    for (std::string& key : damaged_images_) {
      const bool has_sound_copy = is_found && DateOf(key) == point_.image_ms;
      (has_sound_copy ? point_.damaged_copies : point_.faults)
          .push_back({std::move(key), "is damaged"});
    }
    if (is_found) return BeginPass();
    if (!point_.faults.empty()) return done_(bucket::DamagedObject(point_.faults.front().key));
    done_(Error{ErrorCode::kNotFound, "the backup has no list of topics from that moment"});
  }

  Status TakeImage(const std::string& key, const Result<Bytes>& bytes) {
    if (!bytes.ok()) return bytes.error();
    const std::optional<int64_t> date_ms = DateOf(key);
    if (!date_ms) return bucket::DamagedObject(key);
    TRY_ASSIGN(const std::string_view contents, bucket::Unseal(bytes->view(), key));
    if (point_.image_copies == 0) {
      TRY_ASSIGN(point_.image, record::DecodeMetadata(contents));
      point_.image_bytes = contents;
      point_.image_ms = *date_ms;
    }
    ++point_.image_copies;
    return {};
  }

  void OnImage(const Result<Bytes>& bytes) {
    std::string key = std::move(listed_.front().key);
    listed_.pop_front();
    if (const Status taken = TakeImage(key, bytes); !taken.ok()) {
      if (!IsDamage(taken.error())) return done_(taken.error());
      damaged_images_.push_back(std::move(key));
    }
    ReadImage();
  }

  // ---- the tails ----

  void BeginPass() {
    pass_ = point_;
    builder_ = std::make_unique<PointBuilder>(&pass_, context_.bucket.tuning());
    prefetcher_ = std::make_unique<Prefetcher>(context_.store(), context_.executor);
    tails_.clear();
    ListTails(bucket::KeyBefore(TailsFolder(), query().until_ms));
  }

  std::string TailsFolder() const {
    return bucket::TailsFolder(query().backup, query().generation);
  }

  bool IsTooLate(const bucket::DatedKey& tail) const {
    const auto last = query().last_tails.find(tail.node);
    return last == query().last_tails.end() ? !query().last_tails.empty()
                                            : tail.date_ms > last->second;
  }

  void ListTails(std::string after) {
    context_.store().List({.prefix = TailsFolder(), .after = std::move(after)}, context_.executor,
                          std::bind_front(&PointLoader::OnTailsListed, shared_from_this()));
  }

  void OnTailsListed(const Result<storage::ObjectListing>& listing) {
    if (!listing.ok()) return done_(listing.error());
    next_page_ = listing->has_more ? listing->objects.back().key : "";
    for (const storage::ObjectListing::Object& object : listing->objects) {
      const std::optional<bucket::DatedKey> name = bucket::DatedKey::Parse(object.key);
      if (!name || IsTooLate(*name)) continue;
      tails_.push_back({*name, object.size});
      prefetcher_->Add({object.key, storage::ByteRange{0, name->head_bytes}}, name->head_bytes);
    }
    ReadTail();
  }

  void ReadTail() {
    if (tails_.empty() && !next_page_.empty()) return ListTails(next_page_);
    if (tails_.empty() || !builder_->Needs(tails_.front().name.date_ms)) return BeginCommits();
    prefetcher_->Next(std::bind_front(&PointLoader::OnTail, shared_from_this()));
  }

  void OnTail(const Result<Bytes>& head) {
    const RestorePoint::Tail tail = tails_.front();
    tails_.pop_front();
    const std::string key = tail.name.In(TailsFolder());
    const Result<TailDirectory> directory =
        head.ok() ? DecodeDirectory(head->view(), key) : head.error();
    if (directory.ok()) {
      builder_->Add(tail, *directory);
    } else if (directory.error().code == ErrorCode::kDataCorrupt) {
      builder_->AddDamaged(tail.name, key);
    } else if (directory.error().code != ErrorCode::kNotFound) {  // else it was swept meanwhile
      return done_(directory.error());
    }
    ReadTail();
  }

  // ---- the pending commits ----

  void BeginCommits() {
    builder_->Finish();
    ledger_ = {};
    prefetcher_ = std::make_unique<Prefetcher>(context_.store(), context_.executor);
    for (const BlockPlace& block : pass_.transactions.blocks) {
      prefetcher_->Add({block.key, block.range}, block.range.size);
    }
    ReadCommits(0);
  }

  void ReadCommits(size_t number) {
    if (number == pass_.transactions.blocks.size()) return EndPass();
    prefetcher_->Next(std::bind_front(&PointLoader::OnCommits, shared_from_this(), number));
  }

  void OnCommits(size_t number, const Result<Bytes>& block) {
    const BlockPlace& place = pass_.transactions.blocks[number];
    Result<CommitsMessage> commits =
        block.ok() ? DecodeCommits(block->view(), place) : block.error();
    if (!commits.ok() && !IsDamage(commits.error())) return done_(commits.error());
    if (commits.ok()) {
      AddCommitsOfTail(*std::move(commits), place.tail_ms, pass_, &ledger_);
    } else {
      pass_.faults.push_back({place.key, "is damaged"});
    }
    ReadCommits(number + 1);
  }

  /// The first pass only finds the date from which the positions are taken. A commit that the
  /// second drops may move that date back.
  void EndPass() {
    DropIncompleteCommits(ledger_, &pass_);
    const std::optional<int64_t> positions_ms =
        has_given_positions_ ? std::nullopt : ChoosePositions(pass_, context_.bucket.tuning());
    if (positions_ms) {
      point_.query.positions_ms = positions_ms;
      return BeginPass();
    }
    FindUndecodableStates(&pass_);
    done_(std::make_shared<const RestorePoint>(std::move(pass_)));
  }

  const Context& context_;
  RestorePoint point_;  // without what tails say
  const bool has_given_positions_ = query().positions_ms.has_value();
  Callback<Result<PointPtr>> done_;
  std::deque<storage::ObjectListing::Object> listed_;  // images
  std::vector<std::string> damaged_images_;

  // Of the pass under way.
  RestorePoint pass_;
  std::unique_ptr<PointBuilder> builder_;
  std::unique_ptr<Prefetcher> prefetcher_;
  std::deque<RestorePoint::Tail> tails_;
  std::string next_page_;
  CommitLedger ledger_;
};

}  // namespace

void LoadPoint(const Context& context, const PointQuery& query, Callback<Result<PointPtr>> done) {
  std::make_shared<PointLoader>(context, query, std::move(done))->Start();
}

void LoadLatestPoint(const Context& context, const PointQuery& query,
                     Callback<Result<PointPtr>> done) {
  struct Found {
    PointQuery query;
    PointPtr point = {};
  };
  Steps<Found>({query})
      .Then([&context, query](Found& found, const Next& next) {
        FindRestorable(context, query.backup, query.generation, query.until_ms,
                       next.Into(found.query.generation));
      })
      .Then([&context](Found& found, const Next& next) {
        LoadPoint(context, found.query, next.Into(found.point));
      })
      .RunAndAnswer(std::move(done), [](const Found& found) { return found.point; });
}

}  // namespace jangada::server::backup
