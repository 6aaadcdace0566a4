#!/usr/bin/python3
"""scripts/lint/protocol.py: docs/internals/protocol.md is what scripts/wiregen.py makes of proto/."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers


def check(root, document):
    command = [os.path.join(layers.ROOT, "scripts/wiregen.py"), "--check", document, os.path.join(root, "proto")]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return [done.stdout.decode().strip() or f"{document} is not current"] if done.returncode else []


if __name__ == "__main__":
    layers.finish(check(layers.ROOT, os.path.join(layers.ROOT, "docs/internals/protocol.md")),
                 "Write it again: scripts/wiregen.py --doc docs/internals/protocol.md proto")
