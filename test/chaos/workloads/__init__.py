"""Every module here is imported by run.py, which registers its workloads."""
