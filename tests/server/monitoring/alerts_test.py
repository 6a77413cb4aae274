"""The alert rules and the dashboard of deploy/: promtool accepts them, they ask only for metrics that
docs/reference/metrics.md lists (which reference_tests generates from the program), and each alert fires in its
incident and in no other.
"""

import json
import pathlib
import re
import string
import subprocess
import tempfile
import unittest
from collections.abc import Sequence

ROOT = pathlib.Path(__file__).resolve().parents[3]
TOOLS = ROOT / "build" / "tools"  # scripts/lib/test_tools.sh puts promtool there
RULES = ROOT / "deploy" / "prometheus-alerts.yml"
DASHBOARD = ROOT / "deploy" / "grafana-dashboard.json"
Series = list[dict[str, str]]

# Half an hour of one node, a value a minute, in promtool's notation.
ZERO, ONE = "0x30", "1x30"
DEAD, LIVE = 'jangada_nodes{state="dead"}', 'jangada_nodes{state="live"}'
KEYS_CURRENT = 'jangada_oidc_keys_current{issuer="https://login.example.com"}'
HEALTHY = {
    "up": ONE, "jangada_ready": ONE, "jangada_controller_known": ONE, "jangada_uptime_seconds": "9000+60x30",
    "jangada_partitions_without_leader": ZERO, "jangada_partitions_read_only": ZERO,
    "jangada_partitions_short_of_replicas": ZERO, "jangada_disk_accepts_records": ONE,
    "jangada_disk_free_bytes": "900-5x30", "jangada_disk_total_bytes": "1000x30",
    "jangada_sync_under_way_seconds": ZERO, "jangada_sync_duration_seconds_sum": "0+1x30",
    "jangada_sync_duration_seconds_count": "0+100x30", "jangada_damage_found_total": ZERO,
    "jangada_clock_ahead_seconds": ONE, "jangada_group_lag_seconds": "5x30", "jangada_groups_missed_records": ZERO,
    "jangada_tls_certificate_days_left": "31x30", "jangada_tls_files_refused": ZERO, "jangada_store_lost_entries": ZERO,
    "jangada_oldest_transaction_seconds": "59x30",
    "jangada_compaction_failed_replicas": ZERO, "jangada_compaction_pending_seconds": "0+60x30",
    KEYS_CURRENT: ONE, DEAD: ZERO, LIVE: "3x30",
}
# A pod without an address is no target, so all its series end.
GONE = {name: re.split("[-+x]", values)[0] + "x5 stale" for name, values in HEALTHY.items()}
SILENT = GONE | {"up": "1x5 0x24"}
MISSES_ONE = {DEAD: "0x5 1x24", LIVE: "3x5 2x24"}
BACKED_UP = {"jangada_backup_uploading": ONE, "jangada_backup_stalled": ZERO, "jangada_backup_age_seconds": "5x30",
             "jangada_backup_faults": ZERO, "jangada_partitions": "6x30"}
MIRRORED = {f"jangada_mirror_{name}": ZERO for name in (
    "lag_seconds", "stopped_partitions", "silent_partitions", "unverified_partitions", "missed_offsets",
    "offsets_age_seconds", "omissions", "kept_offsets")}
# Prometheus' labels of a cluster on Kubernetes, and of others that differ from it in one label each.
OURS = {"job": "jangada", "namespace": "logs", "service": "jangada-nodes"}
NEIGHBOURS = [OURS | {label: "jangada-other"} for label in ("cluster", "job", "namespace", "service")]
# On how many of three nodes which series differ, and the alerts that fire at the end.
INCIDENTS: list[tuple[int, dict[str, str], list[str]]] = [
    (0, {}, []),
    (1, {"up": ZERO}, ["NodeDown"]),
    (3, {"up": ZERO}, ["NodeDown", "ClusterDown"]),
    (3, SILENT, ["NodeDown", "ClusterDown"]),
    (3, GONE, ["ClusterDown"]),
    (1, GONE, []),  # it was removed, so the others do not miss it
    (1, {DEAD: "2x30"}, []),  # the word of one node is not enough
    (3, {DEAD: "0x28 1x1"}, []),  # a restart
    (3, {"jangada_controller_known": ZERO}, ["NoController"]),
    (3, {"jangada_partitions_without_leader": ONE}, ["PartitionsWithoutLeader"]),
    (3, {"jangada_partitions_without_leader": "0x29 8"}, []),  # an election
    (1, {"jangada_partitions_without_leader": ONE, "jangada_controller_known": ZERO, "jangada_ready": ZERO},
     ["NodeNotReady"]),  # a node that is cut off pages no one
    (3, {"jangada_partitions_read_only": ONE}, ["PartitionsReadOnly"]),
    (2, {"jangada_partitions_short_of_replicas": ONE}, ["PartitionsShortOfReplicas"]),
    (3, {"jangada_partitions_short_of_replicas": "0x25 8x4", "jangada_uptime_seconds": "9000+60x25 0+60x4"},
     []),  # a rolling restart
    (1, {"jangada_uptime_seconds": "0+60x7 0+60x7 0+60x7 0+60x7"}, ["NodeRestarting"]),
    (1, {"jangada_disk_accepts_records": ZERO}, ["DiskFull"]),
    (1, {"jangada_disk_free_bytes": "200-1x30"}, ["DiskFillingUp"]),
    (1, {"jangada_disk_free_bytes": "200x30"}, []),
    (1, {"jangada_sync_under_way_seconds": "0+60x30"}, ["DiskHung"]),
    (1, {"jangada_sync_duration_seconds_sum": "0+40x30"}, ["DiskSlow"]),
    (1, {"jangada_damage_found_total": "0x15 1x14"}, ["DataDamaged"]),
    (1, {"jangada_damage_found_total": ONE, "jangada_uptime_seconds": "0+60x30"}, ["DataDamaged"]),
    (1, {"jangada_damage_found_total": ONE}, []),  # long ago
    (1, {"jangada_store_lost_entries": ONE}, ["RecordsLost"]),
    (1, {"jangada_clock_ahead_seconds": "-3600x30"}, ["ClockWrong"]),
    (1, {"jangada_tls_certificate_days_left": "29x30"}, ["CertificateExpiring"]),
    (1, {"jangada_tls_certificate_days_left": "6x30"}, ["CertificateAlmostExpired"]),
    (1, {"jangada_tls_files_refused": ONE}, ["CertificateFilesRefused"]),
    (1, {KEYS_CURRENT: "1x10 0x19"}, ["ProviderKeysStale"]),
    (3, {KEYS_CURRENT: "1x20 0x9"}, []),  # the provider restarts
    (1, {"jangada_group_lag_seconds": "600+60x30"}, ["GroupLagging"]),
    (1, {"jangada_groups_missed_records": "0x29 600"}, ["GroupMissedRecords"]),
    (1, {"jangada_oldest_transaction_seconds": "0x20 60+60x9"}, ["TransactionOpen"]),
    (1, {"jangada_compaction_failed_replicas": ONE, "jangada_compaction_pending_seconds": "3600+60x30"},
     ["CompactionFailing"]),
    (1, {"jangada_compaction_pending_seconds": "3600+60x30"}, ["CompactionBehind"]),
    (3, BACKED_UP, []),
    (3, {'jangada_troubles_total{kind="backup_ended"}': "1+6x30"}, ["BackupEnded"]),
    (3, {'jangada_troubles_total{kind="backup_ended"}': "1+6x20 stale"}, []),  # the option is back
    (2, BACKED_UP, ["BackupLacksNodes"]),
    (3, BACKED_UP | {"jangada_backup_stalled": "0x27 1x2", "jangada_backup_age_seconds": "5x27 60+60x2"}, []),
    (3, BACKED_UP | {"jangada_backup_stalled": "0x20 1x9", "jangada_backup_age_seconds": "5x20 60+60x9"},
     ["BackupFailing"]),
    (3, BACKED_UP | {"jangada_backup_age_seconds": "5+30x30"}, ["BackupOld"]),  # the uploads are too slow
    (3, {"jangada_backup_uploading": ZERO, "jangada_partitions": "6x30"}, ["BackupNotUploading"]),
    (3, {"jangada_backup_uploading": ZERO, "jangada_partitions": ZERO}, []),  # it has no topic yet
    (3, BACKED_UP | {"jangada_backup_faults": "0x29 2"}, ["BackupDamaged"]),
    (3, MIRRORED, []),
    (1, MIRRORED | {"jangada_mirror_stopped_partitions": "0x25 1x4"}, ["MirrorStopped"]),
    (3, MIRRORED | {"jangada_mirror_silent_partitions": "0 2x29", "jangada_mirror_lag_seconds": "0+60x30"},
     ["MirrorStopped"]),
    (1, MIRRORED | {"jangada_mirror_lag_seconds": "600+30x30"}, ["MirrorBehind"]),
    (1, MIRRORED | {"jangada_mirror_offsets_age_seconds": "0+60x30"}, ["MirrorOffsetsBehind"]),
    (1, MIRRORED | {"jangada_mirror_omissions": "1x30"}, ["MirrorOmits"]),
    (1, MIRRORED | {"jangada_mirror_kept_offsets": "1000x30"}, ["MirrorKeepsRecords"]),
    (1, MIRRORED | {"jangada_mirror_missed_offsets": "0x29 7"}, ["MirrorIncomplete"]),
    (1, MIRRORED | {"jangada_mirror_unverified_partitions": "0x29 1"}, ["MirrorIncomplete"]),
]


def dashboard_queries() -> list[str]:
    panels = json.loads(DASHBOARD.read_text())["panels"]
    return [target["expr"].replace("$__rate_interval", "1m") for panel in panels for target in panel.get("targets", [])]


def series_of(labels: dict[str, str], nodes: list[dict[str, str]]) -> Series:
    """A cluster whose nodes are healthy but for the given series."""
    common = "".join(f'{label}="{value}", ' for label, value in labels.items())
    return [{"series": f'{name}{{{common}instance="node{node}"}}'.replace("}{", ", "), "values": values}
            for node, changes in enumerate(nodes, 1) for name, values in (HEALTHY | changes).items()]


def unit_test(series: Series, expression: str, expected: dict[str, int], time: str = "30m") -> dict[str, object]:
    samples = [{"labels": labels, "value": value} for labels, value in expected.items()]
    return {"interval": "1m", "input_series": series,
            "promql_expr_test": [{"expr": expression, "eval_time": time, "exp_samples": samples}]}


def fire(series: Series, alerts: list[tuple[str, dict[str, str]]], time: str = "30m") -> dict[str, object]:
    """Just these alerts fire, and each names its cluster by these labels."""
    expected = [",".join(f'{label}="{value}"' for label, value in ({"alertname": f"Jangada{alert}"} | labels).items())
                for alert, labels in alerts]
    return unit_test(series, 'max by (alertname, cluster, job, namespace, service) (ALERTS{alertstate="firing"})',
                     {f"{{{labels}}}": 1 for labels in expected}, time)


def side_by_side(common: dict[str, str], label: str, only: set[str] | None = None) -> dict[str, object]:
    """Each incident, or each with one of these alerts, strikes a cluster of its own. They differ in this label."""
    cases = [([changes] * nodes + [{}] * (3 - nodes), alerts) for nodes, changes, alerts in INCIDENTS]
    cases.append(([GONE, MISSES_ONE, MISSES_ONE], ["NodeDown"]))
    if only:
        cases = [([{}], []), *(case for case in cases if only & set(case[1]))]
    series: Series = []
    expected = []
    for number, (nodes, alerts) in enumerate(cases):
        labels = common | {label: f"jangada-{number}"}
        series += series_of(labels, nodes)
        expected += [(alert, labels) for alert in alerts]
    return fire(series, expected)


class AlertsTest(unittest.TestCase):
    def promtool(self, *words: str, text: str) -> None:
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "input.yml"
        path.write_text(text)
        done = subprocess.run([TOOLS / "promtool", *words, path], capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def passes(self, tests: list[dict[str, object]], rules: Sequence[pathlib.Path] = (RULES,)) -> None:
        self.promtool("test", "rules", text=json.dumps({"rule_files": [str(file) for file in rules], "tests": tests}))

    def test_the_rules_are_valid(self) -> None:
        self.promtool("check", "rules", "--lint-fatal", text=RULES.read_text())

    def test_each_alert_fires_in_its_incident_and_in_no_other(self) -> None:
        after_hours = {"UpgradeUnfinished", "BackupIncomplete"}
        self.assertEqual({alert for _, _, alerts in INCIDENTS for alert in alerts} | after_hours,
                         set(re.findall(r"- alert: Jangada(\w+)", RULES.read_text())))
        self.passes([side_by_side({}, "job")])

    def test_clusters_of_one_job_hide_no_incident_and_share_no_alert(self) -> None:
        of_clusters = {rule.split()[0] for rule in RULES.read_text().split("- alert: Jangada")[1:] if " by (" in rule}
        self.assertIn("NoController", of_clusters)
        for label in ("cluster", "namespace", "service"):
            self.passes([side_by_side(OURS, label, of_clusters)])

    def test_two_versions_in_one_cluster_are_reported_after_hours(self) -> None:
        series = [{"series": f'jangada_build_info{{job="{job}", version="{version}"}}', "values": "1x400"}
                  for job, version in [("jangada", "1"), ("jangada", "2"), ("jangada-other", "3")]]
        self.passes([fire(series, [], "1h"), fire(series, [("UpgradeUnfinished", {"job": "jangada"})], "370m")])

    def test_a_history_that_is_still_not_uploaded_is_reported_after_hours(self) -> None:
        series = [{"series": f'jangada_backup_incomplete_partitions{{job="{job}"}}', "values": values}
                  for job, values in [("jangada", "2x400"), ("jangada-other", "2x300 0x99")]]
        self.passes([fire(series, [], "1h"), fire(series, [("BackupIncomplete", {"job": "jangada"})], "370m")])

    def test_the_chart_has_the_same_rules(self) -> None:
        copy = ROOT / "deploy" / "helm" / "files" / RULES.name
        self.assertEqual(copy.read_text(), RULES.read_text(), f"copy {RULES} to {copy}")

    def test_the_dashboard_counts_nodes_that_are_silent_or_no_target(self) -> None:
        (panel,) = (one for one in json.loads(DASHBOARD.read_text())["panels"] if one["title"] == "Nodes down")
        cases: list[tuple[list[dict[str, str]], int]] = [
            ([{}, {}, {}], 0), ([SILENT, MISSES_ONE, MISSES_ONE], 1), ([GONE, MISSES_ONE, MISSES_ONE], 1),
            ([GONE, SILENT, {DEAD: "2x30", LIVE: ONE}], 2), ([GONE, GONE, SILENT], 3), ([GONE] * 3, 3)]
        neighbours = [one for labels in NEIGHBOURS for one in series_of(labels, [{}, SILENT])]
        query = string.Template(panel["targets"][0]["expr"]).substitute(OURS, cluster="")
        self.passes([unit_test(series_of(OURS, nodes) + neighbours, query, {"{}": down}) for nodes, down in cases],
                    rules=[])

    def test_each_query_of_the_dashboard_reads_one_cluster(self) -> None:
        variables = [one["name"] for one in json.loads(DASHBOARD.read_text())["templating"]["list"]]
        self.assertEqual(variables, ["datasource", "job", "cluster", "namespace", "service"])
        scope = "{" + ", ".join(f'{name}="${name}"' for name in variables[1:])
        for query in dashboard_queries():
            for metric in re.finditer(r"\b(up|(jangada|process)_\w+)\b", query):
                if not metric[0].startswith("jangada_grpc_request"):  # the next test has those
                    self.assertTrue(query.startswith(scope, metric.end()), query)

    def test_the_dashboard_finds_one_clusters_grpc_calls_although_they_have_a_service_label_of_their_own(self) -> None:
        latency, errors = (query for query in dashboard_queries() if "jangada_grpc_request" in query)

        def node(instance: str, target: dict[str, str]) -> Series:
            common = "".join(f'{label}="{value}", ' for label, value in target.items()) + f'instance="{instance}"'
            # Prometheus renames a label that the target has too.
            calls = f'{common}, {"exported_service" if "service" in target else "service"}="Log", method="Produce"'
            return [{"series": f"jangada_build_info{{{common}}}", "values": ONE},
                    {"series": f'jangada_grpc_requests_total{{{calls}, code="ABORTED"}}', "values": "0+60x30"},
                    *({"series": f'jangada_grpc_request_duration_seconds_bucket{{{calls}, le="{bound}"}}',
                       "values": "0+60x30"} for bound in ("100", "+Inf"))]

        tests = []
        for target in (OURS, {"job": "jangada"}):
            series = node("ours", target) + [one for number, labels in enumerate(NEIGHBOURS)
                                             for one in node(f"other{number}", labels)]
            chosen = {"cluster": "", "namespace": "", "service": ""} | target
            for query, expected in [(latency, {"{}": 99}), (errors, {'{code="ABORTED"}': 1})]:
                filled = string.Template(query.replace("[1m]", "[5m]")).substitute(chosen)
                tests.append(unit_test(series, f"round({filled})", expected))
        self.passes(tests, rules=[])

    def test_the_queries_of_the_dashboard_are_valid(self) -> None:
        rules = [{"record": f"query{number}", "expr": query} for number, query in enumerate(dashboard_queries())]
        self.assertGreater(len(rules), 20)
        self.promtool("check", "rules", text=json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))

    def test_only_metrics_that_exist_are_asked_for(self) -> None:
        rows = re.findall(r"^\| `(\w+)\S* \| (\w+) \|", (ROOT / "docs/reference/metrics.md").read_text(), re.MULTILINE)
        known = {name + suffix for name, kind in rows
                 for suffix in (["_bucket", "_sum", "_count"] if kind == "histogram" else [""])}
        asked = set(re.findall(r"\b(?:jangada|process)_\w+", RULES.read_text() + DASHBOARD.read_text()))
        self.assertGreater(len(asked), 20)
        self.assertEqual(asked - known, set())
