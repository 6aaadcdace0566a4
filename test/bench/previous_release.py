"""The two sides of a benchmark that compares with the previous release. scripts/bench builds both with optimization."""
import os

from cluster import ROOT

PREVIOUS = "Kith 0.3.0"
BUILDS = {"this build": os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"),
          PREVIOUS: os.path.join(ROOT, "build/optimized-30dba99e/build")}
