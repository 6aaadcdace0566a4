unit_modules = ['budget', 'balancer', 'ledger', 'endpoint_stats']
