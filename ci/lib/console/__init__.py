"""Tests of the console and of the status page, in Chromium."""
