"""Python tests import their helpers from the root of the checkout, as `tests.FOLDER.MODULE`."""
