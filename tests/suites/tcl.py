"""Turns what Redis's Tcl test suites print into a JUnit report: `tcl.py OUTPUT REPORT`."""

import re
import sys
import xml.etree.ElementTree as xml


def tests(output):
    """The unit, the title and the result of each test. One that never ended has failed."""
    unit = None
    for part in re.split(r"(?m)^(?=Testing unit: |\d\d:\d\d:\d\d> )", re.sub(r"\x1b\[[0-9;]*m", "", output)):
        if found := re.match(r"Testing unit: (\S+)\.tcl", part):
            unit = found[1]
        if found := re.match(r"(?s)\d\d:\d\d:\d\d> (.*?): (.*)", part):
            yield unit, stable(unit, found[1]), result_of(found[2])


def stable(unit, title):
    """The title without the numbers that differ from run to run: ports, and the nodes that are killed at random."""
    return re.sub(r"\d+" if unit == "03-failover-loop" else r":\d+", "", title)


def result_of(text):
    """A test may print lines of its own before its result."""
    found = re.search(r"FAILED.*", text) or re.search(r"(?m)OK$", text)
    return found[0] if found else "no result"


def main(output, report):
    suite = xml.Element("testsuite")
    for unit, title, result in tests(open(output, errors="replace").read()):
        case = xml.SubElement(suite, "testcase", classname=unit, name=title.replace(" ", "_"))
        if result != "OK":
            xml.SubElement(case, "failure", message=result)
    xml.ElementTree(suite).write(report)


main(*sys.argv[1:])
