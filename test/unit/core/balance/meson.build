unit_modules = ['budget', 'draw', 'ledger', 'endpoint_stats']
