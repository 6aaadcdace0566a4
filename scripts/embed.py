#!/usr/bin/python3
"""Prints C source that defines `const char NAME[]` as the text of FILE."""
import argparse
import pathlib

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", metavar="NAME")
    parser.add_argument("file", metavar="FILE", type=pathlib.Path)
    options = parser.parse_args()
    print("const char %s[] = {%s0};" % (options.name, "".join("%d," % byte for byte in options.file.read_bytes())))
