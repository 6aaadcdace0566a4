unit_modules = ['adapter', 'allocation', 'cashbook', 'money', 'proposal', 'reallocation']
