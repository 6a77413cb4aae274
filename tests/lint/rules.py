"""The rules of the project as code: who may include what, what is banned and what to use in its place.

Each rule takes one file (its path below the checkout, and its text) and answers findings. lint_test.py runs
them over the tree, and proves of each that it can fail. To bend a rule for good reason, change it here, where
the review sees it.
"""

import pathlib
import re

CODE = (".h", ".cc")
MAX_LINES = 500

LONG_FILES = {}  # files that may be longer, with the reason

# ---- what may include what (ARCHITECTURE.md) ----

RECORD_BATCH = "storage/record_batch/"
DIAGNOSIS = "server/diagnosis/"  # the command line applies its rules where no node can
# The mirror speaks Kafka's protocol and SCRAM as a client, and compares a source's settings with ours.
FOR_MIRROR = ["server/kafka/protocol/", "server/security/crypto.h", "server/cluster/topic_config.h",
              "server/cluster/queue_config.h", "server/cluster/mirror_state.h", "server/cluster/mirror_steps.h"]
# The headers that are installed: the vocabulary that outsiders share with us. Below the client only values.
PUBLIC = "jangada/"
PUBLIC_VALUES = ["jangada/callback.h", "jangada/misuse.h", "jangada/record.h", "jangada/result.h"]
GENERATED = "jangada/v1/"  # from proto/jangada/v1; WALLS says who may see it

# Each folder includes itself and those above it, and none below it.
SERVER_ORDER = [
    "base/", "raft/", "storage/", "server/net/", "server/cluster/", "server/config/", "server/security/", "server/quotas/",
    "server/replication/", "server/peer/", "server/bucket/", "server/partition/", "server/groups/", "server/transactions/", "server/controller/", "server/broker/",
    "server/backup/", "server/kafka/", DIAGNOSIS, "server/reports/", "server/grpc/", "server/monitoring/", "server/console/", "server/node/", "server/main.cc",
]
CLIENT_ORDER = ["include/jangada/", "base/", RECORD_BATCH, DIAGNOSIS, *FOR_MIRROR, "client/"]

# Narrower than the order: what these need not know, though it stands above them.
HIDDEN = {
    DIAGNOSIS: SERVER_ORDER[1:SERVER_ORDER.index(DIAGNOSIS)],
    # The APIs know the broker, and nothing of what is behind it.
    "server/kafka/": ["raft/", "storage/", "server/replication/", "server/peer/"],
    "server/grpc/": ["raft/", "storage/", "server/replication/", "server/peer/"],
    "server/reports/": ["raft/", "storage/", "server/replication/", "server/peer/"],
    "server/broker/broker.h": ["raft/", "storage/", "server/replication/", "server/peer/"],
    # The metrics are numbers, the pages are text: neither knows who makes them.
    "server/monitoring/": ["raft/", "storage/log_store.h", "server/replication/replica.h", "server/partition/", "server/controller/",
                           "server/broker/shard_replicas.h", "server/broker/broker.h", "server/broker/local_broker.h"],
    "server/monitoring/http_server": ["raft/", "storage/", "server/cluster/", "server/broker/", "server/kafka/", "server/grpc/"],
}

COMPAT = "base/compat/"  # what differs between the versions of a library
LIBRARIES = "server/node/process/libraries.cc"
# Third parties live behind walls: header prefix -> who may include it.
WALLS = {
    "rocksdb/": [COMPAT, "storage/rocks/", LIBRARIES],
    "grpc": [COMPAT, LIBRARIES, "server/net/grpc_", "server/grpc/", "server/console/json_api.cc", "server/peer/", "client/"],
    "avro": ["server/console/decoder/"],
    "google/protobuf": [COMPAT, "server/grpc/", "server/console/json_api.cc", "server/console/decoder/",
                        "server/peer/", "server/controller/records.cc", "server/controller/records_envelope.cc",
                        "client/"],
    "jangada/v1/": [DIAGNOSIS, "server/reports/", "server/grpc/", "server/console/json_api.cc", "server/peer/", "server/controller/records.cc",
                    "server/console/records_json.h",
                    "server/controller/barrier_call.cc", "server/controller/security_records", "server/controller/quota_records",
                    "server/controller/queue_records", "server/controller/backup_records", "server/controller/mirror_records",
                    "server/controller/records_uuid.h", "server/bucket/chunk.cc", "server/backup/",
                    "server/broker/queue_calls.cc", "server/broker/queue_messages", "client/"],
    "boost/": ["base/shard", "server/partition/log_watchers.h", "server/kafka/", "server/monitoring/http_server", "client/"],
    "boost/beast": ["server/monitoring/http_server"],
    "re2/": ["server/groups/client_pattern.cc", "server/security/principal_mapper.cc", "client/mirror/name_pattern.cc"],
    "openssl/": ["base/x509", "storage/cleaner/key_hasher.cc", "server/net/tls_", "server/net/listener_probe.cc", "server/kafka/net/tls_stream", "server/monitoring/http_server_stream", "client/cli/cert/",
                 "server/security/crypto.cc", "server/security/oidc/cjose_key.cc", "server/console/access.cc", "client/rpc/port_probe.cc", "client/cli/settings/password.cc",
                 "client/cli/login/pkce.cc", "storage/objects/s3_signer.cc", "client/mirror/source/key_stores.cc", "client/mirror/source/socket.cc"],
    "absl/": [COMPAT, "base/base64.cc", "base/dates.cc", "base/text.cc", "base/text_file.cc", "server/node/process/monotonic_waits"],
    "yaml-cpp/": ["server/config", "client/cli/settings/profile", "client/cli/machine/config_file.cc", "client/cli/apply/"],
    "CLI/": ["client/", "server/main.cc"],
    "spdlog/": ["base/log.cc", "server/config/log_level.cc", "server/node/process/async_logger", "server/main.cc"],
    "nlohmann/": ["base/oauth.cc", "storage/objects/s3_documents.cc", "client/", "server/"],
    "curl/": ["base/curl.h", "base/http_client.cc", "storage/objects/http_loop.cc"],
    "pugixml": ["storage/objects/s3_documents.cc"],
    "cjose/": ["server/security/oidc/cjose_key.cc"],
    "zstd": [RECORD_BATCH], "lz4": [RECORD_BATCH], "snappy": [RECORD_BATCH], "zlib": [RECORD_BATCH, "client/producer/partitioner.cc"],
}

RAFT_BANNED_HEADERS = {
    "chrono": "Ticks that the shell passes in", "thread": "nothing: the core has no threads",
    "mutex": "nothing: one shard owns a replica", "atomic": "nothing: one shard owns a replica",
    "random": "base/random.h, seeded", "iostream": "Ready, from which the shell logs",
    "fstream": "Ready, which the shell carries out", "cstdio": "Ready, from which the shell logs",
    "unordered_map": "std::map or a sorted vector: order must not depend on addresses",
    "unordered_set": "std::set or a sorted vector: order must not depend on addresses",
    "ctime": "Ticks that the shell passes in", "future": "nothing: calls run to completion",
}

# ---- bans: (pattern in code without comments and strings, what to use, where it holds, exceptions) ----

BELOW_LISTENERS = ["base/", "raft/", "server/replication/", "server/bucket/", "server/partition/", "server/controller/", "server/groups/",
                   "server/transactions/", "storage/"]
# The places where threads meet.
CROSS_THREAD = ["base/troubles.cc", "server/partition/refusing_topics.cc", "server/partition/queues/run_budget.h",
                "base/demand_shares.h", "server/partition/producer_budget.",
                "base/exit_guard", "base/monotonic_wait.h", "storage/data_folder", "base/post_window", "base/turn_clock", "base/workers",
                "base/shard", "base/thread_executor", "base/memory_budget", "base/cancellation_token",
                "base/log_rate_limiter", "storage/rocks/", "storage/disk/disk_space", "storage/damage_table", "storage/segments/segment_files.cc",
                "storage/segments/direct_read_buffer", "storage/objects/http_loop.cc"]
OURS = ["include/", "base/", "raft/", "storage/", "server/", "client/"]
EVERYWHERE = OURS + ["tests/"]
# The files with positional messages, between nodes or in small files; tests/server/node/positional_messages_test.cc has the former.
POSITIONAL = ["server/broker/partition_calls.cc", "server/broker/transaction_router.cc", "server/controller/admission.cc",
              "server/controller/bootstrap.cc", "server/controller/bootstrap_driver.cc", "server/controller/reconciler.cc",
              "server/controller/requests.cc", "server/node/identity/rollback_guard.cc", "server/node/upkeep/copy_checker.cc",
              "server/node/upkeep/eraser.cc", "server/node/upkeep/scrubber.cc", "server/replication/cleaning_calls.cc",
              "server/replication/repair_calls.cc"]

BANS = [
    (r"\bfields::(Encode|Decode)\b", "a Protobuf message, which can gain fields", OURS, POSITIONAL),
    (r"\.Trailing\(", "a Protobuf message, which can gain fields", OURS,
     # Released formats, which gain a last field only with a feature level.
     ["server/controller/requests.h", "server/replication/repair_messages.h", "server/cluster/queue_set.h",
      "server/controller/bootstrap.h", "server/partition/queues/commands.h", "server/partition/queues/queue_states.cc"]),
    (r"\bstd::(recursive_|shared_|timed_)?mutex\b", "a post to the shard that owns the state",
     BELOW_LISTENERS, CROSS_THREAD),
    (r"\bnew\s+[A-Za-z_:<]", "std::make_unique", OURS, ["include/jangada/callback.h", "server/grpc/", "server/peer/", "client/"]),
    (r"\bdelete\s+[A-Za-z_*(]", "std::unique_ptr", OURS, ["server/grpc/", "server/peer/", "client/"]),
    (r"\bsleep_(for|until)\b|\busleep\(|\bnanosleep\(", "Executor::After, or a condition with a deadline",
     OURS, ["base/descriptors.cc"]),  # the system signals no free descriptor
    (r"\.wait_(for|until)\(\s*lock\b", "MonotonicWaitFor or MonotonicWaitUntil of base/monotonic_wait.h", OURS, []),
    (r"(?<![\w:])(std::)?f?printf\(|\bstd::(cout|cerr)\b", "base/log.h", ["server/", "storage/"],
     ["server/main.cc"]),
    (r"\busing\s+namespace\s+(?!std::chrono\b|std::(chrono_literals|string_literals|string_view_literals))",
     "using declarations of single names", EVERYWHERE, []),
    (r"(?<![\w_])assert\(", "CHECK or DCHECK of base/check.h", EVERYWHERE, []),
    (r"\bCreate(Custom)?Channel\(", "OpenChannel of server/net/grpc_channel.h", ["server/"], ["server/net/grpc_channel.h"]),
    (r"\bdb->(Get|MultiGet|NewIterators?|Write|Put|Delete|Flush|CompactRange)\(",
     "the methods of RocksDb, which apply the deferred rows first", ["storage/"], ["storage/rocks/db/rocks_db."]),
    (r"DebugString\(", "OneLineText of base/compat/protobuf_text.h", OURS, []),
    (r"\bthrow\b", "Result<T> of base/result.h", OURS, []),
    (r"\bstd::(random_device|mt19937)|(?<![\w:])s?rand\(", "Random of base/random.h, seeded", OURS,
     ["server/", "client/", "base/uuid.cc"]),
    (r"\bstd::chrono::(system|steady|high_resolution)_clock\b|\b(clock_gettime|ClockUs)\(",
     "Executor::NowUs or WallNowMs",
     ["raft/", "server/replication/", "server/bucket/", "server/partition/", "server/controller/", "server/groups/",
      "server/transactions/", "server/backup/", "base/"],
     ["base/clock.h", "base/monotonic_wait.h", "base/shard", "base/thread_executor", "base/log_rate_limiter", "base/troubles.cc", "base/turn_clock.cc"]),
    (r"\bsystem_clock\b", "steady_clock: the wall clock jumps; it dates records and log lines and nothing else", OURS,
     ["base/shard.cc", "client/cli/output/output.cc", "server/grpc/call/timer.h", "server/grpc/call/call_scope.cc",
      "server/peer/peer_transport.cc", "base/thread_executor.cc"]),
    # GCC 12.2, Debian 12's compiler, destroys a member of the argument twice in `co_await List({.prefix = ...})`.
    (r"\bco_(await|return|yield)\b", "Steps of base/steps.h: GCC 12.2 destroys a temporary's member twice in a coroutine",
     ["base/", "raft/", "storage/", "server/"], ["server/kafka/", "server/monitoring/http_server"]),
    # Raft and the path of a write keep their own.
    (r"\bstd::weak_ptr<bool>", "Lifetime of base/lifetime.h", OURS,
     ["server/replication/", "server/partition/participant.cc", "server/partition/repeated_batches.cc"]),
    (r"\b(Retry|MayRetry|Forward)\b\s*[<(]", "a call of ForwardingBroker: the services neither retry nor choose a node",
     ["server/grpc/"], ["server/grpc/forwarding/"]),
    # The temporary dies before the loop begins, and with it perhaps the last owner of that version.
    (r"\bfor \(.* : .*(\bmetadata|\bGet)\(\)->", "a variable that holds the pointer during the loop", OURS, []),
    (r"\bconst_cast\b", "an honest signature", OURS, ["server/config/option_values.cc", "storage/record_batch/codec.cc",
                                                      "storage/disk/write_behind.cc", "server/peer/frame_buffer.cc",
                                                      "server/grpc/call/served_records.cc",
                                                      "client/wire/produce_request.cc"]),
]

MACHINE_PATH = re.compile(r"(?<![\w./])/(home|root|Users|work)/")
UNFINISHED = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")


def strip_comments_and_strings(text):
    """C++ code with comments and the contents of literals blanked; line numbers stay."""
    pattern = re.compile(
        r'//[^\n]*|/\*.*?\*/|R"([^(\s]*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])\'', re.DOTALL)
    return pattern.sub(lambda match: re.sub(r"[^\n]", " ", match.group()), text)


def includes(text):
    """[(line number, header, is ours)]"""
    found = []
    for number, line in enumerate(text.split("\n"), 1):
        match = re.match(r'\s*#\s*include\s*(["<])([^">]+)[">]', line)
        if match:
            found.append((number, match.group(2), match.group(1) == '"'))
    return found


def under(path, folders):
    return any(path.startswith(folder) for folder in folders)


def may_include(path, header):
    """None, or why not."""
    if path.startswith("include/jangada/"):
        return None if header.startswith(PUBLIC) else "public headers include each other alone"
    order = CLIENT_ORDER if path.startswith("client/") else SERVER_ORDER
    if header.startswith(GENERATED):
        return None
    if header.startswith(PUBLIC):
        allowed = path.startswith("client/") or header in PUBLIC_VALUES
        return None if allowed else f"below the client only {', '.join(PUBLIC_VALUES)} are shared with outsiders"
    own = next((place for place, folder in enumerate(order) if path.startswith(folder)), None)
    if own is None:
        return "its folder has no place in the order of folders"
    if not under(header, order[:own + 1]):
        return f"it may include {', '.join(order[:own + 1])}"
    hidden = [name for folder, names in HIDDEN.items() if path.startswith(folder) for name in names]
    if under(header, hidden) and not header.startswith(RECORD_BATCH):
        return "that is hidden from it"
    return None


def check_order(path, text):
    """Folders include each other in one order."""
    if not path.endswith(CODE) or not under(path, OURS):
        return
    for number, header, ours in includes(text):
        why = may_include(path, header) if ours else None
        if why:
            yield f"{path}:{number}: may not include {header}: {why}"


def check_walls(path, text):
    """Third parties stay behind their walls."""
    if not path.endswith(CODE) or path.startswith("tests/"):
        return
    for number, header, _ in includes(text):
        for prefix, allowed in WALLS.items():
            if header.startswith(prefix) and not under(path, allowed):
                yield f"{path}:{number}: {header} belongs behind the wall of {', '.join(allowed)}"


def check_core(path, text):
    """The core knows no clock, thread, random device or I/O, and no order that depends on addresses."""
    if not path.endswith(CODE) or not path.startswith("raft/"):
        return
    for number, header, ours in includes(text):
        if not ours and header in RAFT_BANNED_HEADERS:
            yield f"{path}:{number}: <{header}> is banned in the core; use {RAFT_BANNED_HEADERS[header]}"
    code = strip_comments_and_strings(text)
    for match in re.finditer(r"\bstd::(map|set)<\s*(const\s+)?[\w:]+\s*\*", code):
        yield f"{path}:{line_of(code, match)}: a pointer as key is banned in the core; use an id"


def line_of(text, match):
    return text.count("\n", 0, match.start()) + 1


def check_bans(path, text):
    """What is banned, with its replacement."""
    if not path.endswith(CODE):
        return
    # A private constructor is beyond std::make_unique; owned at once, or kept for ever, is good enough.
    code = re.sub(r"(\bunique_ptr<[^;{}]*\(|\bstatic\b[^;{}]*=\s*)new\b", r"\1own",
                  strip_comments_and_strings(text))
    for pattern, instead, where, exceptions in BANS:
        if not under(path, where) or under(path, exceptions):
            continue
        for match in re.finditer(pattern, code):
            yield f"{path}:{line_of(code, match)}: '{match.group().strip()}' is banned here; use {instead}"


def check_length(path, text):
    """A file is read in one sitting."""
    lines = text.count("\n")
    if path.endswith(CODE + (".py", ".sh")) and lines > MAX_LINES and path not in LONG_FILES:
        yield f"{path}: {lines} lines; split it (the limit is {MAX_LINES})"


def check_opening(path, text):
    """A file opens with a paragraph: what it is, what it promises, on which thread it runs. An implementation
    and a test may leave that to their header."""
    if path.endswith(CODE + (".proto",)):
        stem = path.removesuffix(".cc")
        tested = stem.removeprefix("tests/").removesuffix("_test")
        public = f"jangada/{pathlib.PurePosixPath(stem).name}"
        leans_on = tuple(f'#include "{header}.h"' for header in (stem, stem.removesuffix("_test"), tested, public)) \
            if path.endswith(".cc") else ()
        good = text.startswith(("//", *leans_on))
    elif path.endswith(".py"):
        good = re.match(r'(#![^\n]*\n)?(r?""")', text)
    elif path.endswith(".sh") or path == ".ci/run":
        good = re.match(r"(#![^\n]*\n)?# \S", text)
    else:
        return
    if not good:
        yield f"{path}:1: must open with a comment that says what it is"


def check_pragma_once(path, text):
    """Headers may be included twice."""
    if path.endswith(".h") and "#pragma once\n" not in text:
        yield f"{path}: lacks #pragma once"


def check_public_headers(path, text):
    """What outsiders include brings them no macros: theirs may have the same names."""
    if path.startswith("include/"):
        for match in re.finditer(r"^\s*#\s*define\b.*", text, re.MULTILINE):
            yield f"{path}:{line_of(text, match)}: a public header defines no macro ({match.group().strip()})"


def check_scripts_are_strict(path, text):
    """A script stops at its first error. (scripts/lib is sourced by scripts that said so.)"""
    runs = path == ".ci/run" or (path.endswith(".sh") and not path.startswith("scripts/lib/"))
    if runs and "set -euo pipefail\n" not in text:
        yield f"{path}: lacks set -euo pipefail"


def check_machine_paths(path, text):
    """Nothing depends on where one machine keeps things."""
    for match in MACHINE_PATH.finditer(text):
        yield f"{path}:{line_of(text, match)}: names a folder of one machine ({match.group()})"


def check_unfinished(path, text):
    """Unfinished work is an issue, not a comment."""
    if path.endswith(CODE + (".py", ".sh", ".proto")):
        for match in UNFINISHED.finditer(text):
            yield f"{path}:{line_of(text, match)}: {match.group()}: finish it, or open an issue"


RULES = [check_order, check_walls, check_core, check_bans, check_length, check_opening, check_pragma_once,
         check_public_headers, check_scripts_are_strict, check_machine_paths, check_unfinished]

SUFFIXES = CODE + (".proto", ".py", ".sh", ".md", ".txt", ".cmake", ".yaml", ".yml")
SKIPPED_FOLDERS = {"build", ".git", ".cache", "__pycache__", "data"}


def source_files(root):
    """(path below root, text) of every file that the rules concern."""
    pending = [pathlib.Path(root)]
    while pending:
        for entry in sorted(pending.pop().iterdir()):
            if entry.is_dir() and not entry.is_symlink():
                if entry.name not in SKIPPED_FOLDERS:
                    pending.append(entry)
            elif entry.name.endswith(SUFFIXES) or entry.name == "run":
                yield entry.relative_to(root).as_posix(), entry.read_text(errors="replace")


def check_file(path, text):
    # This folder spells out what it bans.
    if path.startswith("tests/lint/"):
        return []
    return [finding for rule in RULES for finding in rule(path, text) or ()]
