"""Start and query the third-party software that tests and benchmarks use as a client, server or comparison."""
