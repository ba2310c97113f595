"""What ci/suites needs to run the test suites of other projects, and to compare their reports."""
