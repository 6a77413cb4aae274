"""The alert rules and the dashboard of deploy/: promtool accepts them, they ask only for metrics that docs/metrics.md
lists (which metrics_test holds to what a node prints), and each alert fires in its incident and in no other.
"""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
TOOLS = pathlib.Path(os.environ.get("JANGADA_BIN", ROOT / "build" / "release" / "bin")).parent / "tools"
RULES = ROOT / "deploy" / "prometheus-alerts.yml"
DASHBOARD = ROOT / "deploy" / "grafana-dashboard.json"

# Half an hour of one node, a value a minute, in promtool's notation.
ZERO, ONE = "0x30", "1x30"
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
}
# On how many of three nodes which series differ, and the alerts that fire at the end.
INCIDENTS: list[tuple[int, dict[str, str], list[str]]] = [
    (0, {}, []),
    (1, {"up": ZERO}, ["NodeDown"]),
    (3, {"up": ZERO}, ["NodeDown", "ClusterDown"]),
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
    (1, {"jangada_group_lag_seconds": "600+60x30"}, ["GroupLagging"]),
    (1, {"jangada_groups_missed_records": "0x29 600"}, ["GroupMissedRecords"]),
    (1, {"jangada_oldest_transaction_seconds": "0x20 60+60x9"}, ["TransactionOpen"]),
    (1, {"jangada_compaction_failed_replicas": ONE, "jangada_compaction_pending_seconds": "3600+60x30"},
     ["CompactionFailing"]),
    (1, {"jangada_compaction_pending_seconds": "3600+60x30"}, ["CompactionBehind"]),
]


def dashboard_queries() -> list[str]:
    panels = json.loads(DASHBOARD.read_text())["panels"]
    return [target["expr"].replace("$__rate_interval", "1m") for panel in panels for target in panel.get("targets", [])]


def unit_test(nodes: int, changes: dict[str, str], alerts: list[str]) -> dict[str, object]:
    series = [{"series": f'{name}{{job="jangada", instance="node{node}"}}', "values": values}
              for node in (1, 2, 3) for name, values in (HEALTHY | (changes if node <= nodes else {})).items()]
    firing = {"expr": 'max by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "30m",
              "exp_samples": [{"labels": f'{{alertname="Jangada{alert}"}}', "value": 1} for alert in alerts]}
    return {"name": str(changes), "interval": "1m", "input_series": series, "promql_expr_test": [firing]}


class AlertsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        subprocess.run([ROOT / "scripts" / "lib" / "promtool.sh", TOOLS], check=True, timeout=240)

    def promtool(self, *words: str, text: str) -> None:
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "input.yml"
        path.write_text(text)
        done = subprocess.run([TOOLS / "promtool", *words, path], capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_rules_are_valid(self) -> None:
        self.promtool("check", "rules", "--lint-fatal", text=RULES.read_text())

    def test_each_alert_fires_in_its_incident_and_in_no_other(self) -> None:
        self.assertEqual({alert for _, _, alerts in INCIDENTS for alert in alerts},
                         set(re.findall(r"- alert: Jangada(\w+)", RULES.read_text())))
        tests = {"rule_files": [str(RULES)], "tests": [unit_test(*incident) for incident in INCIDENTS]}
        self.promtool("test", "rules", text=json.dumps(tests))

    def test_the_queries_of_the_dashboard_are_valid(self) -> None:
        rules = [{"record": f"query{number}", "expr": query} for number, query in enumerate(dashboard_queries())]
        self.assertGreater(len(rules), 20)
        self.promtool("check", "rules", text=json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))

    def test_only_metrics_that_exist_are_asked_for(self) -> None:
        rows = re.findall(r"^\| `(\w+)\S* \| (\w+) \|", (ROOT / "docs" / "metrics.md").read_text(), re.MULTILINE)
        known = {name + suffix for name, kind in rows
                 for suffix in (["_bucket", "_sum", "_count"] if kind == "histogram" else [""])}
        asked = set(re.findall(r"\b(?:jangada|process)_\w+", RULES.read_text() + DASHBOARD.read_text()))
        self.assertGreater(len(asked), 20)
        self.assertEqual(asked - known, set())


if __name__ == "__main__":
    unittest.main()
