"""Turns what Redis's Tcl test suites print into a JUnit report: `tcl.py OUTPUT REPORT`."""

import re
import sys
import xml.etree.ElementTree as xml


def tests(output):
    """The unit, the title and the result of each test. One that never ended has failed."""
    unit = None
    for part in re.split(r"(?m)^(?=Testing unit: |\d\d:\d\d:\d\d> )", output):
        if found := re.match(r"Testing unit: (\S+)\.tcl", part):
            unit = found[1]
        if found := re.match(r"(?s)\d\d:\d\d:\d\d> (.*?): (.*)", part):
            yield unit, stable(unit, found[1]), result_of(found[2])


def server_tests(output):
    """The unit, the title and the result of each test in the output of `runtest`, which has a format of its own."""
    unit = None
    for line in output.splitlines():
        if found := re.match(r"Testing unit/(\S+)", line):
            unit = found[1]
        elif found := re.fullmatch(r"\[ok\]: (.*) \(\d+ ms\)", line):
            yield unit, found[1], "OK"
        elif found := re.fullmatch(r"\[err\]: (.*) in tests/\S+", line):
            yield unit, found[1], "FAILED"


def stable(unit, title):
    """The title without the numbers that differ from run to run: ports, and the nodes that are killed at random."""
    return re.sub(r"\d+" if unit == "03-failover-loop" else r":\d+", "", title)


def result_of(text):
    """A test may print lines of its own before its result."""
    found = re.search(r"FAILED.*", text) or re.search(r"(?m)OK$", text)
    return found[0] if found else "no result"


def main(output, report):
    suite = xml.Element("testsuite")
    text = re.sub(r"\x1b\[[0-9;]*m", "", open(output, errors="replace").read())
    for unit, title, result in [*tests(text), *server_tests(text)]:
        case = xml.SubElement(suite, "testcase", classname=unit, name=title.replace(" ", "_"))
        if result != "OK":
            xml.SubElement(case, "failure", message=result)
    xml.ElementTree(suite).write(report)


main(*sys.argv[1:])
