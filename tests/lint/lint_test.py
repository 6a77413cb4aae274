"""The rules over the whole tree, and for each rule a file that breaks it: a rule that cannot fail is none."""

import pathlib
import re
import unittest

from tests.lint import rules

ROOT = pathlib.Path(__file__).resolve().parents[2]

GOOD = "// A file.\n#pragma once\n"
LEVELS = "server/cluster/feature_level.h"
READERS_OF_OLD_LEVELS = {
    "kCompactionFeatureLevel": ["server/controller/apply_record.cc"],
    "kStampsFeatureLevel": ["server/backup/restore/plan_losses.cc", "server/backup/restore/restore_requests.cc"],
}


class TreeTest(unittest.TestCase):
    def test_the_tree_keeps_every_rule(self):
        files = list(rules.source_files(ROOT))
        self.assertGreater(len(files), 30)
        findings = [finding for path, text in files for finding in rules.check_file(path, text)]
        self.assertEqual(findings, [], "\n" + "\n".join(findings))

    def test_no_gate_is_at_or_below_the_floor(self):
        """Every node knows the floor, so only the code that reads stored data may compare with a lower level."""
        product = {path: rules.strip_comments_and_strings(text) for path, text in rules.source_files(ROOT)
                   if path.endswith(rules.CODE) and rules.under(path, rules.OURS)}
        levels = {name: int(level) for name, level in re.findall(r"(k\w+FeatureLevel) = (\d+);", product[LEVELS])}
        floor = levels.pop("kFloorFeatureLevel")
        del levels["kFirstFeatureLevel"]
        users = {name: [path for path, text in sorted(product.items()) if path != LEVELS and name in text]
                 for name, level in levels.items() if level <= floor}
        self.assertEqual(users, READERS_OF_OLD_LEVELS)
        unnamed = re.compile(r"feature_level(\(\))?\s*([<>]=?|[=!]=)\s*([1-9]|k(?!\w+FeatureLevel))")
        self.assertEqual([path for path, text in product.items() if unnamed.search(text)], [],
                         f"name the level in {LEVELS}")

    def test_long_files_on_the_list_are_still_long(self):
        for path in rules.LONG_FILES:
            self.assertGreater((ROOT / path).read_text().count("\n"), rules.MAX_LINES, path)


class RuleTest(unittest.TestCase):
    def broken(self, path, text, expected):
        findings = rules.check_file(path, text)
        self.assertTrue(any(expected in finding for finding in findings), f"{path}: {findings}")

    def kept(self, path, text):
        self.assertEqual(rules.check_file(path, text), [])

    def test_folders_include_each_other_in_one_order(self):
        for path, header in (("raft/a.h", "storage/log_store.h"), ("base/a.h", "raft/types.h"),
                             ("storage/a.h", "server/broker/broker.h"), ("server/grpc/a.h", "raft/raft.h"),
                             ("server/grpc/a.h", "storage/log_store.h"), ("server/broker/broker.h", "raft/raft.h"),
                             ("server/partition/a.h", "server/grpc/forwarding/forwarding_broker.h"),
                             ("server/monitoring/http_server.h", "server/broker/broker.h"),
                             ("server/monitoring/a.h", "server/broker/shard_replicas.h"),
                             ("server/monitoring/a.h", "raft/raft.h"), ("server/partition/a.h", "server/controller/apply_record.h"),
                             ("client/a.h", "server/broker/broker.h"),
                             ("include/jangada/a.h", "base/check.h"),
                             ("server/node/a.h", "jangada/client.h"), ("server/a.h", "base/check.h")):
            self.broken(path, GOOD + f'#include "{header}"\n', f"may not include {header}")
        self.kept("server/grpc/a.h", GOOD + '#include "server/broker/broker.h"\n')
        self.kept("client/a.h", GOOD + '#include "storage/record_batch/record_batch.h"\n')
        self.kept("client/a.h", GOOD + '#include "jangada/client.h"\n')

    def test_walls(self):
        for path, header in (("server/node/a.h", "rocksdb/db.h"), ("storage/log_store.h", "rocksdb/db.h"),
                             ("server/partition/a.h", "grpcpp/grpcpp.h"), ("storage/a.h", "boost/asio.hpp"),
                             ("server/node/node.h", "google/protobuf/message.h"), ("base/a.h", "spdlog/spdlog.h"),
                             ("server/node/node.h", "yaml-cpp/yaml.h"),
                             ("server/kafka/a.h", "boost/beast/http.hpp"), ("server/monitoring/a.h", "boost/asio.hpp"), ("server/partition/a.h", "zstd.h")):
            self.broken(path, GOOD + f"#include <{header}>\n", "behind the wall")
        self.kept("storage/rocks/rocks_log_store.h", GOOD + "#include <rocksdb/db.h>\n")

    def test_core(self):
        for header in rules.RAFT_BANNED_HEADERS:
            self.broken("raft/a.h", GOOD + f"#include <{header}>\n", "banned in the core")
        self.broken("raft/a.h", GOOD + "std::map<Progress*, int> m;\n", "pointer as key")
        self.kept("raft/a.h", GOOD + "std::map<NodeId, Progress*> m;\n")

    def test_public_headers_define_no_macros(self):
        self.broken("include/jangada/a.h", GOOD + "#define CHECK(x) x\n", "defines no macro")
        self.kept("base/check.h", GOOD + "#define CHECK(x) x\n")

    def test_bans(self):
        for path, line, instead in (
                ("server/partition/a.h", "std::mutex m;", "post to the shard"),
                ("server/partition/retention.h", "std::shared_mutex m;", "post to the shard"),
                ("base/a.h", "auto* a = new Thing();", "make_unique"),
                ("base/a.h", "delete thing;", "unique_ptr"),
                ("server/a.h", "std::this_thread::sleep_for(1s);", "Executor::After"),
                ("server/a.h", "printf(text);", "base/log.h"),
                ("storage/a.h", "std::cerr << 1;", "base/log.h"),
                ("tests/a.h", "using namespace std;", "using declarations"),
                ("raft/a.h", "assert(x);", "CHECK"),
                ("server/peer/a.h", "fields::Encode(question);", "Protobuf"),
                ("server/peer/a.h", "v.Trailing(m.more);", "Protobuf"),
                ("server/peer/a.h", "grpc::CreateChannel(address, credentials);", "OpenChannel"),
                ("storage/rocks/a.h", "store.db->Get({}, family, key, &value);", "deferred rows"),
                ("server/grpc/a.h", "request.ShortDebugString();", "OneLineText"),
                ("client/a.h", "throw Oops();", "Result"),
                ("raft/a.h", "std::mt19937 r;", "base/random.h"),
                ("server/controller/a.h", "std::chrono::steady_clock::now();", "NowUs"),
                ("server/partition/a.h", "co_await x;", "base/steps.h"),
                ("server/a.h", "for (const auto& t : broker.metadata()->topics) {}", "holds the pointer"),
                ("server/a.h", "const_cast<int&>(x);", "honest")):
            self.broken(path, GOOD + line + "\n", instead)

    def test_bans_do_not_concern_comments_strings_and_kin(self):
        for line in ("// a new Thing, printf(", 'auto s = "throw std::mutex";', "A(const A&) = delete;",
                     "static_assert(x);", "std::snprintf(b, 1, f);", "/* delete this */",
                     "std::unique_ptr<Thing> thing(new Thing(1));"):
            self.kept("server/partition/a.h", GOOD + line + "\n")
        self.kept("storage/rocks/log_syncer.h", GOOD + "std::mutex m;\n")

    def test_length(self):
        self.broken("base/a.h", GOOD + "\n" * 500, "split it")

    def test_opening(self):
        self.broken("base/a.cc", "#include <map>\n", "must open with a comment")
        self.broken("base/a.h", '#include "base/a.h"\n', "must open with a comment")
        self.kept("base/a.cc", '#include "base/a.h"\n')
        self.broken("scripts/a.sh", "#!/usr/bin/env bash\nset -euo pipefail\n", "must open with a comment")
        self.broken("tests/a.py", "import os\n", "must open with a comment")
        self.broken("proto/a.proto", 'syntax = "proto3";\n', "must open with a comment")

    def test_pragma_once(self):
        self.broken("base/a.h", "// A file.\n", "pragma once")

    def test_strict_scripts(self):
        self.broken("scripts/a.sh", "#!/usr/bin/env bash\n# A script.\n", "pipefail")
        self.broken(".ci/run", "#!/usr/bin/env bash\n# A script.\n", "pipefail")

    def test_machine_paths(self):
        self.broken("README.md", "see /home/someone/jangada\n", "one machine")
        self.kept("README.md", "see https://example.com/home/page\n")

    def test_unfinished(self):
        self.broken("base/a.h", GOOD + "// TODO: later\n", "open an issue")
