"""Makes a round out of a fixed amount of work, which alone may be over before the machine has reached its pace."""

from collections.abc import Callable
from typing import TypeVar

Result = TypeVar("Result")


def repeat_for(seconds: float, work: Callable[[], Result], duration: Callable[[Result], float]) -> list[Result]:
    """Does the work once, and again until the results' durations add up to `seconds`. Preparations do not count."""
    results = [work()]
    while sum(map(duration, results)) < seconds:
        results.append(work())
    return results
