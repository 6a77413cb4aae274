"""Feature: what one feature of the product leaves in a cluster that has been in use for a year.

Each module of `features` defines one subclass, and the fixture finds it there. The test's thread calls all methods:

    build, (before_procedure, THE PROCEDURE, after_procedure, THE COMPARISON, check)...
"""

import importlib
import pathlib
import pkgutil
from typing import TYPE_CHECKING

from tests.lived_in.history import Record

if TYPE_CHECKING:
    from tests.lived_in.cluster import LivedInCluster


class Feature:
    def __init__(self, cluster: "LivedInCluster") -> None:
        self.cluster = cluster

    def build(self) -> None:
        """Creates its topics and state, and adds its clients, which start when all features are built.

        Records that go through the cluster's producers are compared without further code.
        """

    def before_procedure(self) -> None:
        """Begins what shall be under way during the next procedure."""

    def after_procedure(self) -> None:
        """Ends that, so that all records can be read."""

    def check(self, stored: list[Record]) -> None:
        """Raises if its state has changed. `stored` has all committed records; the running producers rest."""

    def on_clients_stopped(self) -> None:
        """Closes the clients that it holds itself: their addresses or credentials are about to change."""

    def on_positions_kept(self) -> None:
        """The next loss is a restore from the bucket. It keeps what groups and queues have finished by now, and
        makes them repeat some later work."""

    def on_records_lost(self) -> None:
        """A restore or a recovery has taken the cluster back to an earlier moment. The consumers do not run."""


def all_features() -> list[type[Feature]]:
    """In the order of their modules' names."""
    for module in pkgutil.iter_modules([str(pathlib.Path(__file__).with_name("features"))]):
        importlib.import_module(f"tests.lived_in.features.{module.name}")
    return sorted(Feature.__subclasses__(), key=lambda feature: feature.__module__)


def expect_equal(found: object, expected: object, what: str) -> None:
    if found != expected:
        raise AssertionError(f"{what}: expected {expected}, found {found}")


def expect_no_findings(findings: list[str], what: str) -> None:
    if findings:
        raise AssertionError("\n".join([f"{what}: {len(findings)} findings", *findings[:20]]))
