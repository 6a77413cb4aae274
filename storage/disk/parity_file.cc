#include "storage/disk/parity_file.h"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/crc32c.h"
#include "storage/disk/open_file.h"
#include "storage/disk/read_file.h"

namespace jangada::storage {
namespace {

constexpr uint64_t kStripeBytes = kPagesInStripe * kParityPageBytes;
constexpr size_t kStripeRecordBytes =
    sizeof(uint32_t) + 2 * sizeof(uint64_t) + kPagesInStripe * sizeof(uint32_t) + kParityPageBytes;

/// What a parity file holds for one stripe.
struct StripeRecord {
  uint64_t offset = 0;
  uint64_t file_bytes = 0;  // when the record was made
  std::array<uint32_t, kPagesInStripe> checksums{};
  std::string parity = std::string(kParityPageBytes, '\0');

  size_t covered_bytes() const { return std::min(kStripeBytes, file_bytes - offset); }
};

uint64_t PlaceOfRecord(uint64_t offset) { return offset / kStripeBytes * kStripeRecordBytes; }

/// REQUIRES: `page` is no longer than `sum`.
void XorInto(std::string_view page, std::string* sum) {
  char* const to = sum->data();
  size_t at = 0;
  for (; at + sizeof(uint64_t) <= page.size(); at += sizeof(uint64_t)) {
    uint64_t left = 0;
    uint64_t right = 0;
    std::memcpy(&left, to + at, sizeof left);
    std::memcpy(&right, page.data() + at, sizeof right);
    left ^= right;
    std::memcpy(to + at, &left, sizeof left);
  }
  for (; at < page.size(); ++at) to[at] = static_cast<char>(to[at] ^ page[at]);
}

std::string_view PageOf(std::string_view stripe, size_t number) {
  return stripe.substr(number * kParityPageBytes, kParityPageBytes);
}

size_t PagesIn(size_t bytes) { return (bytes + kParityPageBytes - 1) / kParityPageBytes; }

std::string EncodeStripeRecord(std::string_view stripe, uint64_t offset, uint64_t file_bytes) {
  std::string body;
  AppendBig(&body, offset);
  AppendBig(&body, file_bytes);
  std::string parity(kParityPageBytes, '\0');
  for (size_t number = 0; number < kPagesInStripe; ++number) {
    const std::string_view page = number < PagesIn(stripe.size()) ? PageOf(stripe, number) : "";
    AppendBig(&body, Crc32c(page));
    XorInto(page, &parity);
  }
  body += parity;
  std::string record;
  AppendBig(&record, Crc32c(body));
  return record + body;
}

/// nullopt: it is missing or damaged.
std::optional<StripeRecord> ReadStripeRecord(const OpenFile& parity, uint64_t offset) {
  std::string bytes(kStripeRecordBytes, '\0');
  if (ReadAt(parity.descriptor(), PlaceOfRecord(offset), bytes).count != bytes.size()) return {};
  ByteReader in(bytes);
  if (in.Big<uint32_t>() != Crc32c(std::string_view(bytes).substr(sizeof(uint32_t)))) return {};
  StripeRecord record{.offset = in.Big<uint64_t>(), .file_bytes = in.Big<uint64_t>()};
  for (uint32_t& checksum : record.checksums) checksum = in.Big<uint32_t>();
  record.parity = in.Take(kParityPageBytes);
  if (record.offset != offset || record.file_bytes <= offset) return {};
  return record;
}

/// A page that the disk cannot give is left as it stands in `stripe`, and so fails its checksum.
Status ReadStripe(const OpenFile& file, uint64_t offset, std::span<char> stripe) {
  posix_fadvise(file.descriptor(), static_cast<off_t>(offset), kStripeBytes, POSIX_FADV_DONTNEED);
  if (ReadAt(file.descriptor(), offset, stripe).count == stripe.size()) return {};
  for (size_t at = 0; at < stripe.size(); at += kParityPageBytes) {
    const auto page = stripe.subspan(at, std::min(kParityPageBytes, stripe.size() - at));
    const int error = ReadAt(file.descriptor(), offset + at, page).error;
    if (error != 0 && !IsMediaError(error)) return file.Failed("read", error);
  }
  return {};
}

Status WritePage(const std::string& path, std::string_view page, uint64_t offset) {
  TRY_ASSIGN(const OpenFile file, OpenFile::Open(path, O_WRONLY));
  TRY(file.Write(page, offset));
  return file.Sync();
}

Status MendStripe(const std::string& path, std::string_view stripe, const StripeRecord& record,
                  ParityCheck* check) {
  std::vector<size_t> damaged;
  for (size_t number = 0; number < PagesIn(stripe.size()); ++number) {
    if (Crc32c(PageOf(stripe, number)) != record.checksums[number]) damaged.push_back(number);
  }
  if (damaged.empty()) return {};
  std::string page = record.parity;
  for (size_t number = 0; number < PagesIn(stripe.size()); ++number) {
    if (number != damaged.front()) XorInto(PageOf(stripe, number), &page);
  }
  page.resize(PageOf(stripe, damaged.front()).size());
  if (damaged.size() > 1 || Crc32c(page) != record.checksums[damaged.front()]) {
    ++check->damaged_stripes;
    return {};
  }
  TRY(WritePage(path, page, record.offset + damaged.front() * kParityPageBytes));
  ++check->mended_pages;
  return {};
}

}  // namespace

Result<uint64_t> WriteParity(const FileWithParity& file, uint64_t from) {
  TRY_ASSIGN(const OpenFile in, OpenFile::Open(file.path, O_RDONLY));
  TRY_ASSIGN(const uint64_t size, in.Size());
  TRY_ASSIGN(const OpenFile out,
             OpenFile::Open(file.parity_path, O_WRONLY | O_CREAT | (from == 0 ? O_TRUNC : 0)));
  std::string stripe;
  for (uint64_t offset = from / kStripeBytes * kStripeBytes; offset < size;
       offset += kStripeBytes) {
    stripe.resize(std::min(kStripeBytes, size - offset));
    const ReadBytes read = ReadAt(in.descriptor(), offset, stripe);
    if (read.count != stripe.size()) return in.Failed("read", read.error == 0 ? EIO : read.error);
    TRY(out.Write(EncodeStripeRecord(stripe, offset, size), PlaceOfRecord(offset)));
  }
  return size;
}

Result<ParityCheck> MendFromParity(const FileWithParity& file, uint64_t from) {
  TRY_ASSIGN(const OpenFile in, OpenFile::Open(file.path, O_RDONLY));
  TRY_ASSIGN(const uint64_t size, in.Size());
  const Result<OpenFile> parity = OpenFile::Open(file.parity_path, O_RDONLY);
  ParityCheck check;
  for (uint64_t offset = from / kStripeBytes * kStripeBytes; offset < size;
       offset += kStripeBytes) {
    const auto record = parity.ok() ? ReadStripeRecord(*parity, offset) : std::nullopt;
    if (!record || record->file_bytes > size || (record->file_bytes < size && !file.grows)) {
      ++check.uncovered_stripes;
      continue;
    }
    std::string stripe(record->covered_bytes(), '\0');
    TRY(ReadStripe(in, offset, stripe));
    TRY(MendStripe(file.path, stripe, *record, &check));
    check.checked_bytes += stripe.size();
  }
  return check;
}

}  // namespace jangada::storage
