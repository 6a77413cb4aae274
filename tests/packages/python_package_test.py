"""The Python package as pip has installed it from its wheel. The files python_*_cases.py test it at work."""

import importlib.metadata
import re
import unittest


class PythonPackageTest(unittest.TestCase):
    def test_the_wheel_says_that_it_is_typed_and_what_it_needs(self) -> None:
        package = importlib.metadata.distribution("jangada")
        self.assertIn("Tag: py3-none-any", package.read_text("WHEEL"))
        self.assertIn("jangada/py.typed", map(str, package.files))
        self.assertEqual(re.findall(r"(?m)^Requires-Dist: ([\w-]+)>=[\d.]+$", package.read_text("METADATA")),
                         ["grpcio", "protobuf", "google-crc32c"])
